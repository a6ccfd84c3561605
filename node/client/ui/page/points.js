// The past of mirrored volumes: how much changed in each minute, what the points were taken for, and the command that goes back.
import { $, get, h, joined, matches, moment, parseUp, set, size, svg } from './elements.js';
import { cluster } from './model.js';
import { alike, empty, heading, section, table, warning } from './parts.js';
import { canvas, times, upright } from './timeline.js';

const RELOAD_MS = 15_000, MINUTE_MS = 60_000, SPAN_MIN_MS = 10 * MINUTE_MS, VOLUMES_MAX = 20;

let loaded = {}; // href, at, and for each volume its name, and its changes and marks or an error
let chosen;      // the time for the command; NaN: the field is incomplete

const NOTES = {
  deploy: m => `before deploying revision ${m.Revision} of ${m.Name}`,
  job: m => `before job ${m.Name}, while deploying revision ${m.Revision}`,
  restore: m => m.Name ? `before adopting ${m.Name}` : `before restoring the backup from ${moment(parseUp(m.Target))}`,
  backup: m => m.Name ? `backup ${m.Name}` : 'for a backup',
  rewind: m => `before a rewind to ${moment(parseUp(m.Target))}`,
};

// A point holds until the next write, so its changes belong to the minute of that write.
function changeOf(point) {
  const since = parseUp(point.Since), until = parseUp(point.Until ?? point.Since);
  return { at: Math.max(since, until - until % MINUTE_MS), bytes: (point.Changed ?? 0) + (point.Added ?? 0) };
}

async function pastOf({ Name }) {
  try {
    const answer = await get(`points/${Name}`);
    const { Marks } = await get(`marks/${Name}`);
    if (!answer.Points.length) throw new Error(`Volume ${Name} has no points yet.`);
    const start = parseUp(answer.Points[0].Since);
    return {
      Name, start, end: parseUp(answer.Now), changes: answer.Points.map(changeOf),
      marks: Marks.filter(m => parseUp(m.HolderTime ?? m.Time) >= start)
        .map(m => ({ at: parseUp(m.Time), note: (NOTES[m.Cause]?.(m) ?? m.Cause) + (m.State === 'missed' ? ' (no point)' : '') })),
    };
  } catch (error) {
    return { Name, error: error.message };
  }
}

const volumesOf = owner => cluster.Volumes.includes(owner) ? [owner]
  : cluster.Volumes.filter(v => v.Services && v.services.some(s => s.stack === owner));

async function load(owner) {
  const at = Date.now();
  if (loaded.href === owner.href && at - loaded.at < RELOAD_MS) return;
  const pasts = await Promise.all(volumesOf(owner).filter(v => v.KeepsPoints).slice(0, VOLUMES_MAX).map(pastOf));
  if (loaded.href !== owner.href) chosen = Math.max(cluster.Now - cluster.Now % MINUTE_MS, ...pasts.map(past => past.start ?? 0));
  loaded = { href: owner.href, at, pasts };
}

function plots(pasts) {
  const end = Math.max(...pasts.map(past => past.end)), start = Math.min(end - SPAN_MIN_MS, ...pasts.map(past => past.start));
  const x = time => Math.min(100, Math.max(0, 100 * (time - start) / (end - start))).toFixed(2);
  const plot = (past, i) => {
    const top = 2 ** Math.ceil(Math.log2(Math.max(2 ** 20, ...past.changes.map(change => change.bytes))));
    return [h(''), h('b', past.Name), h('.scale', h('span', size(top)), h('span', '0')), canvas('plot',
      [0, 100].map(y => svg('polyline', { class: 'level', points: `0,${y} 100,${y}` })),
      past.marks.map(mark => upright('rule idle', x(mark.at), 0, `${moment(mark.at)}: ${mark.note}`)),
      past.changes.filter(change => change.bytes).map(({ at, bytes }) => upright(`c${i % 8}`, x(at), (100 - 100 * bytes / top).toFixed(1), `${moment(at)}: ${size(bytes)}`)))];
  };
  return h('.card.timeline', h('.chart.soft', pasts.map(plot), h(''), times({ start, end })));
}

// The times to which all the volumes can go back, newest first. They share the marks of their stack's deploys.
function rowsOf(pasts, oldest) {
  const entries = pasts.flatMap(past => [...past.marks,
    ...past.changes.map(({ at, bytes }) => ({ at, change: bytes && `${size(bytes)} changed in ${past.Name}` }))]);
  const texts = (same, member) => joined(...new Set(same.map(entry => entry[member])));
  return alike([{ at: oldest }, ...entries.filter(entry => entry.at >= oldest)], entry => moment(entry.at))
    .map(same => ({ at: same[0].at, change: texts(same, 'change'), note: texts(same, 'note') }))
    .sort((a, b) => b.at - a.at).filter(row => matches(moment(row.at), row.change, row.note));
}

// --- Choosing a time

const fieldText = time => isNaN(time) ? '' : moment(time).slice(0, 19).replace(' ', 'T');
const quoted = name => /^\w[\w.-]*$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`;

function chooser(command, oldest, end) {
  const problem = isNaN(chosen) ? 'Choose a date and a time.' : chosen < oldest ? `The oldest point is from ${moment(oldest)}. Choose a later time.`
    : chosen > Math.max(cluster.Now, end) + 1000 ? 'That time has not come yet.' : '';
  return h('.card.chooser', h('label.row', 'Go back to', set(h('input'), { id: 'moment', type: 'datetime-local', step: 1, value: fieldText(chosen) })),
    problem ? h('p.soft', problem) : h('.row', set(h('code', `${command} --to "${moment(chosen)}"`), { id: 'command' }),
      navigator.clipboard && set(h('button', 'Copy'), { id: 'copy' })));
}

function choose(time) {
  chosen = time;
  dispatchEvent(new Event('redraw'));
}

// A redraw keeps old elements, so they have no handlers of their own.
addEventListener('input', ({ target }) => target.id === 'moment' && choose(Date.parse(target.value)));
addEventListener('click', ({ target }) => {
  if (target.id === 'copy') navigator.clipboard.writeText($('#command').textContent);
  if (!target.matches('button.moment')) return;
  choose(+target.value);
  set($('#moment'), { value: fieldText(chosen) }).focus();
});

function draw(owner) {
  const command = verb => `shoal ${cluster.Volumes.includes(owner) ? 'volume' : 'stack'} ${verb} ${quoted(owner.Name)}`;
  const top = heading(owner.Name, null, joined('its past', `${command('points')} lists the same`));
  if (loaded.href !== owner.href) return top;
  const pasts = loaded.pasts.filter(past => !past.error), oldest = Math.max(...pasts.map(past => past.start));
  const unsaved = volumesOf(owner).filter(v => !v.KeepsPoints).map(v => v.Name);
  const warnings = [...loaded.pasts.map(past => past.error), unsaved.length && `These volumes keep no points, and would not go back: ${unsaved.join(', ')}`];
  return [top, h('section.search', warnings.filter(Boolean).map(warning)), !pasts.length ? section('Changes', '', empty('No points.')) : [
    section('Rewind', 'the command says which point it takes, and asks first', chooser(command('rewind'), oldest, Math.max(...pasts.map(past => past.end)))),
    section('Changes', 'the data that was replaced after each point', plots(pasts)),
    section('Points', 'choose one for the command', table(['Time', 'Then', 'Note'], rowsOf(pasts, oldest),
      row => [set(h('button.moment', moment(row.at)), { value: row.at }), row.change, row.note], ''))]];
}

export const pointsPage = { load, draw };
