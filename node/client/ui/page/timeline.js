// Memory, CPU and restarts of up to a week, with the events of the history on the same axis.
import { get, h, matches, size, svg } from './elements.js';
import { notices as noticeList } from './lists.js';
import { cluster } from './model.js';
import { anchor, empty, heading, linkTo, nothing, section, table } from './parts.js';

const COLOURS = 8, RELOAD_MS = 15_000, COMPLETE_MS = 40_000, SPAN_MIN_MS = 120_000, EVENTS_SHOWN = 20, MARKS_MAX = 300;
const PERIODS = [[1, 'usage-hour', 'Hour'], [24, 'usage', 'Day'], [168, 'usage-week', 'Week']];
const percent = milli => `${+(milli / 10).toFixed(milli < 100 ? 1 : 0)}%`;
const MEASURES = [
  { title: 'Peak memory', member: 'MemoryPeakBytes', least: 2 ** 20, text: size },
  { title: 'CPU', member: 'MeanMilliCPUs', least: 100, text: percent },
  { title: 'Restarts', member: 'Restarts', least: 2, text: String, isCount: true },
];

let loaded = {}; // path and at; then report and events, or error

const pathOf = (hours, owner) => `timeline/${hours}${owner ? `/${owner.ID}` : ''}`;

export async function loadTimeline(hours, owner) {
  const path = pathOf(hours, owner), at = Date.now();
  if (loaded.path === path && at - loaded.at < RELOAD_MS) return;
  try {
    const [report, events] = await Promise.all([path, 'history'].map(each => get(each)));
    // The newest steps lack the nodes that have not been asked yet, and would show a drop.
    for (const s of report.Series) {
      const steps = s.Steps?.filter(step => Date.parse(step.Time) <= Date.parse(report.Until) - COMPLETE_MS);
      s.Steps = steps?.length ? steps : s.Steps?.slice(0, 1);
    }
    loaded = { path, at, report, events };
  } catch (error) {
    loaded = { path, at: 0, error: error.message };
  }
}

// It begins with the first figures, so that those of a young cluster fill it.
function axisOf(series) {
  const end = Date.parse(loaded.report.Until), first = Math.min(...series.filter(s => s.Steps).map(s => Date.parse(s.Steps[0].Time)));
  const start = Math.max(Date.parse(loaded.report.Since), Math.min(first, end - SPAN_MIN_MS));
  return { start, end, x: time => Math.min(100, Math.max(0, 100 * (time - start) / (end - start))).toFixed(2) };
}

export const canvas = (name, ...shapes) => svg('svg', { class: name, viewBox: '0 0 100 100', preserveAspectRatio: 'none' }, shapes);
export const upright = (name, x, top, text) => svg('line', { class: name, x1: x, x2: x, y1: top, y2: 100 }, text && svg('title', {}, text));
const toneOf = event => ({ error: 'bad', warning: 'warn' })[event.Severity] ?? (event.Kind === 'ended' ? 'good' : 'idle');
const local = time => new Date(time).toLocaleString();

// A line has a gap where nothing was measured.
function runsOf(steps) {
  const runs = [];
  let end;
  for (const step of steps) {
    const start = Date.parse(step.Time);
    if (start !== end) runs.push([]);
    end = start + 1000 * step.Seconds;
    runs.at(-1).push({ ...step, start, end });
  }
  return runs;
}

function plot(measure, series, axis, events) {
  const most = Math.max(measure.least, ...series.map(s => Math.max(...s.Steps.map(step => step[measure.member]))));
  const top = measure.least * 2 ** Math.ceil(Math.log2(most / measure.least));
  const y = step => (100 - 100 * step[measure.member] / top).toFixed(1);
  const shapes = (s, colour) => runsOf(s.Steps).flatMap(run => measure.isCount
    ? run.filter(step => step.Restarts).map(step => upright(colour, axis.x((step.start + step.end) / 2), y(step), `${s.Name}: ${step.Restarts}`))
    : svg('polyline', { class: colour, points: run.map(step => `${axis.x(step.start)},${y(step)} ${axis.x(step.end)},${y(step)}`).join(' ') },
      svg('title', {}, s.Name)));
  const levels = measure.isCount ? [1, 0] : [1, .5, 0];
  return [h(''), h('b', measure.title), h('.scale', levels.map(share => h('span', share ? measure.text(share * top) : '0'))),
    canvas(measure.isCount ? 'plot low' : 'plot',
      levels.map(share => svg('polyline', { class: 'level', points: `0,${100 * share} 100,${100 * share}` })),
      events.filter(event => ['bad', 'warn'].includes(toneOf(event))).map(event => upright(`rule ${toneOf(event)}`, axis.x(event.at), 0)),
      series.flatMap((s, i) => shapes(s, `c${i % COLOURS}`)))];
}

export function times({ start, end }) {
  const span = end - start, form = { hour: '2-digit', minute: '2-digit', second: span < 600e3 ? '2-digit' : undefined, weekday: span > 12 * 3600e3 ? 'short' : undefined };
  return h('.times', [0, 1, 2, 3, 4].map(i => h('span', new Date(start + i * span / 4).toLocaleString([], form))));
}

// The leaders of each measure in turn, as long as there are colours.
function chosen(all) {
  const ranks = ['MemoryPeakBytes', 'CPUMilliseconds', 'Restarts'].map((member, i) =>
    all.filter(s => s.Steps && (!i || s[member])).sort((a, b) => b[member] - a[member]));
  const first = new Set([...new Set(all.flatMap((_, i) => ranks.map(rank => rank[i])).filter(Boolean))].slice(0, COLOURS));
  return all.filter(s => first.has(s));
}

function plots(all, axis, events) {
  const series = chosen(all);
  if (!series.length) return empty('No figures yet.');
  return h('.card.timeline', h('.chart.soft',
    h(''), h('.legend', series.map((s, i) => h(`span.c${i % COLOURS}`, s.Name))),
    MEASURES.filter(measure => !measure.isCount || series.some(s => s.Restarts)).map(measure => plot(measure, series, axis, events)),
    h('.scale', h(''), h('span', 'Events'), h('')),
    canvas('marks', events.map(event => upright(toneOf(event), axis.x(event.at), 0, `${local(event.at)}: ${event.Message}`))),
    h(''), times(axis)));
}

// A line of the history that stands for repeats has a mark for the first and for the last.
const eventsOn = (axis, events) => events
  .flatMap(event => [...new Set([event.Time, event.LastTime])].map(time => ({ ...event, at: Date.parse(time) })))
  .filter(event => event.at >= axis.start).slice(-MARKS_MAX);

function totals(series) {
  const subject = s => ({ service: cluster.Services, node: cluster.Nodes })[s.Kind]?.find(item => item.Name === s.Name);
  return table(['Name', 'Peak memory', 'At', 'Mean memory', 'Mean CPU', 'Restarts'], series, s => [
    [subject(s) ? linkTo(subject(s)) : s.Name, s.Kind === 'container' && h('span.soft', ' container')],
    size(s.MemoryPeakBytes), h('.soft', local(s.MemoryPeakTime)), size(s.MemoryMeanBytes), percent(s.MeanMilliCPUs), s.Restarts], 'No figures yet.');
}

function drawPage(hours) {
  const top = h('.row', heading('Usage', null, 'The sum of each service\'s tasks; 100% is one CPU'),
    h('.row.end.periods', PERIODS.map(([each, kind, name]) => anchor(`#/${kind}`, name, each === hours ? 'a.chosen' : 'a'))));
  if (loaded.path !== pathOf(hours)) return top;
  if (loaded.error) return [top, section('', '', h('.card.empty', loaded.error))];
  const all = loaded.report.Series.filter(s => matches(s.Name, s.Kind)), axis = axisOf(loaded.report.Series), events = eventsOn(axis, loaded.events);
  const group = (title, series) => section(title, '', h('.stacked', plots(series, axis, events), series.length > 0 && totals(series)));
  return [top, group('Services and containers', all.filter(s => s.Kind !== 'node')), group('Nodes', all.filter(s => s.Kind === 'node')),
    noticeList(loaded.events.filter(event => Date.parse(event.LastTime) >= axis.start).reverse().slice(0, EVENTS_SHOWN))];
}

export const timelinePage = hours => ({ load: () => loadTimeline(hours), draw: () => drawPage(hours) });

// For the page of a service or node.
export function timelineOf(owner) {
  const isNode = cluster.Nodes.includes(owner);
  const series = loaded.path === pathOf(24, owner) && loaded.report?.Series.filter(s => s.Kind === (isNode ? 'node' : 'service'));
  if (!series?.length) return nothing();
  const axis = axisOf(series), concerns = event => event.SubjectID === owner.ID || event.Message.includes(owner.Name);
  return section('The last day', anchor('#/usage', 'compare with the others'), plots(series, axis, eventsOn(axis, loaded.events.filter(concerns))));
}
