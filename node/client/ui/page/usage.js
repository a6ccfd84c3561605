// Recent CPU and memory of the tasks of the open service or node.
import { get, h, size, svg } from './elements.js';
import { byName, cluster } from './model.js';
import { nothing, section } from './parts.js';

const COLOURS = 8, NAMES_SHOWN = 8, SPAN_MIN_MS = 120_000;
const MEASURES = [
  { title: 'CPU', member: 'MilliCPUs', factor: 1e6, limit: 'NanoCPUs', least: 1e8, text: nanos => `${+(nanos / 1e7).toFixed(nanos < 1e8 ? 1 : 0)}%` },
  { title: 'Memory', member: 'MemoryKiB', factor: 1024, limit: 'MemoryBytes', least: 2 ** 20, text: size },
];

let usage = {}; // id of the owner; then byTask and intervalMs, or error

export async function loadUsage({ ID: id }) {
  try {
    const answer = await get(`usage/${id}`);
    usage = { id, byTask: new Map(answer.Tasks.map(t => [t.TaskID, t])), intervalMs: 1000 * answer.IntervalSeconds };
  } catch (error) {
    usage = { id, error: error.message };
  }
}

// Pairs of age in milliseconds and value, oldest first.
function samples(task, measure) {
  const own = usage.byTask?.get(task.ID), values = own?.[measure.member] ?? [];
  const age = Math.max(0, cluster.Now - Date.parse(own?.ReadAt));
  return values.map((value, i) => [age + (values.length - 1 - i) * usage.intervalMs, value * measure.factor]);
}

const peak = points => Math.max(0, ...points.map(([, value]) => value));
const spanOf = lines => Math.max(SPAN_MIN_MS, ...lines.map(points => 60_000 * Math.ceil((points[0]?.[0] ?? 0) / 60_000)));

// The last point is repeated, so that a single sample is a dot.
const line = (points, span, top, name) => svg('polyline', {
  class: name, points: [...points, points.at(-1)].map(([age, value]) => `${(100 - 100 * age / span).toFixed(1)},${(100 - 100 * value / top).toFixed(1)}`).join(' '),
});
const canvas = (name, ...shapes) => svg('svg', { class: name, viewBox: '0 0 100 100', preserveAspectRatio: 'none', 'aria-hidden': true }, shapes);

function chart(measure, tasks, colourOf, limit) {
  const lines = tasks.map(task => samples(task, measure)), span = spanOf(lines);
  const most = Math.max(measure.least, ...lines.map(peak)), showsLimit = limit > 0 && limit <= 4 * most;
  const top = showsLimit && limit >= most ? limit : measure.least * 2 ** Math.ceil(Math.log2(most / measure.least));
  const level = (value, name) => line([[span, value], [0, value]], span, top, name);
  return h('.card',
    h('.row', h('b', measure.title), h('span.soft.end', limit > 0 && `limit ${measure.text(limit)}`)),
    h('.chart.soft', h('.scale', [top, top / 2, 0].map(value => h('span', value ? measure.text(value) : '0'))),
      canvas('plot', [0, top / 2, top].map(value => level(value, 'level')), showsLimit && level(limit, 'limit'),
        lines.map((points, i) => line(points, span, top, colourOf(tasks[i])))),
      h(''), h('.row', `${span / 60_000} minutes ago`, h('span.end', 'now'))));
}

// Tasks of one slot have one colour, so a restart continues its line.
export function usageCharts(owner) {
  const tasks = owner.tasks.filter(task => MEASURES.every(measure => samples(task, measure).length));
  const names = [...new Set([...tasks].sort(byName).map(task => task.Name))], colour = name => `c${names.indexOf(name) % COLOURS}`;
  if (usage.id !== owner.ID || !(tasks.length || owner.tasks.some(task => task.State === 'running'))) return nothing();
  if (!tasks.length) return section('Usage', '', h('.card.empty', usage.error ?? 'No samples yet.'));
  return section('Usage', 'of each task; 100% is one CPU', [
    h('.grid.charts', MEASURES.map(measure => chart(measure, tasks, task => colour(task.Name), owner.Limits?.[measure.limit]))),
    names.length <= NAMES_SHOWN && h('.legend.soft', names.map(name => h(`span.${colour(name)}`, name)))]);
}

// For a row of a table: the last value, or the highest one of a task that has ended.
export const usageCells = task => MEASURES.map(measure => {
  const points = samples(task, measure);
  if (!points.length) return '';
  if (task.State !== 'running') return h('.soft', `peak ${measure.text(peak(points))}`);
  return h('.row.usage', measure.text(points.at(-1)[1]),
    canvas('spark end', line(points, Math.max(1, points[0][0]), Math.max(measure.least, peak(points)), 'c0')));
});
