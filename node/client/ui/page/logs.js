// Logs: the last lines of the open service, the search in a service or stack, and what a failing service wrote last.
import { filter, get, h, joined, matches, noteGap, plural, set } from './elements.js';
import { cluster } from './model.js';
import { alike, anchor, empty, heading, linkTo, section, some, warning } from './parts.js';

const LINES_SHOWN = 500, TAIL_LINES = 100;
const SEARCH_LINES = 20_000, SEARCH_TASK_LINES = 5000, SEARCH_SERVICES = 20, SEARCH_REFRESH_MS = 15_000;
const LAST_WORDS_SERVICES = 3;

let logs = {};             // key; then lines, depth, errors and readAt
let lastWords = new Map(); // by service: the last line of the task that failed last

// Returns the lines, and the errors of the logs that could not be read.
// Docker's frames: stream (1 byte), 3 zeros, length (4 bytes), text. Terminals' output has none.
function parse(buffer, service) {
  const view = new DataView(buffer), decoder = new TextDecoder(), lines = [];
  let summary; // the daemon ends with it if anything is missing, and has put the details among the lines
  for (let at = 0; at + 8 <= buffer.byteLength;) {
    const stream = view.getUint8(at), framed = stream <= 3;
    const end = framed ? at + 8 + view.getUint32(at + 4) : buffer.byteLength;
    for (const line of decoder.decode(buffer.slice(framed ? at + 8 : at, end)).split(/\r?\n/)) {
      const [, time, task, text] = line.match(/^(\S+) \S*task\.id=(\w+)\S* (.*)/s) ?? [];
      const source = cluster.byId.get(task)?.Name ?? service.Name;
      if (time) lines.push({ time, task, source, stream, text: text.replace(/\x1b\[[0-9;?]*[A-Za-z]/g, '') });
      else if (line.startsWith('the logs are incomplete')) summary = line;
    }
    at = end;
  }
  const isError = line => summary && line.text.startsWith('error from daemon: ');
  const errors = lines.filter(isError).map(line => line.text.replace(/^error from daemon: /, '').replace(/the log of task \w+/, 'the logs'));
  return { lines: lines.filter(line => !isError(line)), errors: summary && !errors.length ? [summary] : errors };
}

const pathOf = (service, depth) => `logs/${service.ID}/${depth}`;
const read = async (service, depth) => parse(await get(pathOf(service, depth), 'arrayBuffer'), service);

async function load(key, services, depth) {
  const lines = [], errors = [];
  for (const service of services) {
    const own = await read(service, depth).catch(error => ({ lines: [], errors: [error.message] }));
    lines.push(own.lines);
    errors.push(...[...new Set(own.errors)].map(message => ({ service, message })));
  }
  logs = { key, depth, errors, readAt: Date.now(), lines: lines.flat().sort((a, b) => (a.time > b.time) - (a.time < b.time)) };
}

function noteErrors() {
  for (const { service } of logs.errors) noteGap(pathOf(service, logs.depth), `some logs of ${service.Name} cannot be read.`);
}

function marked(text) {
  if (!filter()) return text;
  const parts = text.split(new RegExp(`(${filter().replace(/[^\w\s\u0080-\uffff]/g, '\\$&')})`, 'i'));
  return parts.map((part, i) => i % 2 ? h('mark', part) : part);
}

function view(key, found, selector) {
  if (logs.key !== key) return h('.card.empty', 'Loading…');
  const row = line => h(line.stream === 2 ? 'p.warn' : 'p',
    set(h('time', new Date(line.time).toTimeString().slice(0, 8)), { title: line.time }),
    h('b', marked(line.source)), h('span', marked(line.text)));
  return [alike(logs.errors, error => error.message).map(same => warning(`Logs of ${some(same.map(error => error.service.Name))} are missing: ${same[0].message}`)),
    found.length ? h(selector, h('', found.slice(-LINES_SHOWN).map(row))) : !logs.errors.length && empty('No output yet.')];
}

const matching = key => logs.key === key ? logs.lines.filter(line => matches(line.source, line.text)) : [];

// --- On the page of a service

export const loadTail = service => load(service.href, [service], TAIL_LINES).then(noteErrors);
export const searchLink = (owner, text = 'Search the logs') => anchor(`${owner.href}/logs`, text);
export const tail = service =>
  section('Logs', ['the last lines of each task · ', searchLink(service)], view(service.href, matching(service.href), '.card.logs.mono'));

// --- The search

const withTasks = owner => (owner.services ?? [owner]).filter(service => service.tasks.length);

export async function loadSearch(owner) {
  const key = `${owner.href}/logs`, services = withTasks(owner).slice(0, SEARCH_SERVICES);
  const share = Math.ceil(SEARCH_LINES / Math.max(1, services.flatMap(service => service.tasks).length));
  if (logs.key !== key || Date.now() - logs.readAt >= SEARCH_REFRESH_MS)
    await load(key, services, Math.min(share, SEARCH_TASK_LINES));
  noteErrors();
}

export function searchPage(owner) {
  const key = `${owner.href}/logs`, found = matching(key), leftOut = withTasks(owner).length - SEARCH_SERVICES;
  return [
    heading(['Logs of ', linkTo(owner)], null, logs.key === key && joined(
      filter() ? `${found.length} of ${plural(logs.lines.length, 'line')} match` : plural(found.length, 'line'),
      found.length > LINES_SHOWN && `the last ${LINES_SHOWN} are shown`, `up to ${logs.depth} of each task were read`,
      leftOut > 0 && `${plural(leftOut, 'service')} left out: search on their own pages`)),
    h('section.search', view(key, found, '.card.logs.tall.mono'))];
}

// --- On the overview. Each failure costs one request.

const lastFailure = service => service.failures.reduce((last, task) => last?.Since > task.Since ? last : task, null);

export async function loadLastWords() {
  const failing = cluster.Services.filter(s => s.state[0] === 'bad' && s.failures.length).slice(0, LAST_WORDS_SERVICES);
  const known = new Map();
  if (!cluster.hasLeader) return; // the requests would only wait
  for (const service of failing) {
    const { ID } = lastFailure(service), old = lastWords.get(service.ID);
    const { lines } = old?.task === ID ? { lines: [old] } : await read(service, 1).catch(() => ({ lines: [] })); // its page shows the error
    known.set(service.ID, lines.find(line => line.task === ID) ?? { task: ID });
  }
  lastWords = known;
}

export function lastLine(service) {
  const text = lastWords.get(service.ID)?.text;
  return text && h('p.mono.cut.quote', text);
}
