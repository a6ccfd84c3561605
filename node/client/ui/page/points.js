// The past of mirrored volumes: how much changed in each minute, and what the points were taken for.
import { get, h, joined, matches, size, svg } from './elements.js';
import { cluster } from './model.js';
import { empty, heading, section, table } from './parts.js';
import { canvas, times, upright } from './timeline.js';

const RELOAD_MS = 15_000, MINUTE_MS = 60_000, SPAN_MIN_MS = 10 * MINUTE_MS, VOLUMES_MAX = 20, LARGEST = 5;

let loaded = {}; // href, at, and for each volume its name, and its changes and marks or an error

const local = time => new Date(time).toLocaleString([], { dateStyle: 'medium', timeStyle: 'long' });
const NOTES = {
  deploy: m => `before deploying revision ${m.Revision} of ${m.Name}`,
  job: m => `before job ${m.Name}, while deploying revision ${m.Revision}`,
  restore: m => m.Name ? `before adopting ${m.Name}` : `before restoring the backup from ${local(m.Target)}`,
  backup: m => m.Name ? `backup ${m.Name}` : 'for a backup',
  rewind: m => `before a rewind to ${local(m.Target)}`,
};

// A point holds until the next write, so its changes belong to the minute of that write.
function changeOf(point) {
  const since = Date.parse(point.Since), until = Date.parse(point.Until ?? point.Since);
  return { at: Math.max(since, until - until % MINUTE_MS), bytes: (point.Changed ?? 0) + (point.Added ?? 0) };
}

async function pastOf({ Name }) {
  try {
    const answer = await (await get(`points/${Name}`)).json();
    const { Marks } = await (await get(`marks/${Name}`)).json();
    const start = Date.parse(answer.Points[0]?.Since ?? answer.Now);
    return {
      Name, start, end: Date.parse(answer.Now), changes: answer.Points.map(changeOf).filter(change => change.bytes),
      marks: Marks.filter(m => Date.parse(m.HolderTime ?? m.Time) >= start)
        .map(m => ({ at: Date.parse(m.Time), note: (NOTES[m.Cause]?.(m) ?? m.Cause) + (m.State === 'missed' ? ' (no point)' : '') })),
    };
  } catch (error) {
    return { Name, error: error.message };
  }
}

const volumesOf = owner => cluster.Volumes.includes(owner) ? [owner]
  : cluster.Volumes.filter(v => v.Mirror && v.services.some(s => s.stack === owner));

async function load(owner) {
  const at = Date.now();
  if (loaded.href === owner.href && at - loaded.at < RELOAD_MS) return;
  loaded = { href: owner.href, at, pasts: await Promise.all(volumesOf(owner).slice(0, VOLUMES_MAX).map(pastOf)) };
}

function plots(pasts) {
  const end = Math.max(...pasts.map(past => past.end)), start = Math.min(end - SPAN_MIN_MS, ...pasts.map(past => past.start));
  const x = time => Math.min(100, Math.max(0, 100 * (time - start) / (end - start))).toFixed(2);
  const plot = (past, i) => {
    const top = 2 ** Math.ceil(Math.log2(Math.max(2 ** 20, ...past.changes.map(change => change.bytes))));
    return [h(''), h('b', past.Name), h('.scale', h('span', size(top)), h('span', '0')), canvas('plot',
      [0, 100].map(y => svg('polyline', { class: 'level', points: `0,${y} 100,${y}` })),
      past.marks.map(mark => upright('rule idle', x(mark.at), 0, `${local(mark.at)}: ${mark.note}`)),
      past.changes.map(({ at, bytes }) => upright(`c${i % 8}`, x(at), (100 - 100 * bytes / top).toFixed(1), `${local(at)}: ${size(bytes)}`)))];
  };
  return h('.card.timeline', h('.chart.soft', pasts.map(plot), h(''), times({ start, end })));
}

// Newest first. The volumes of a stack share the marks of its deploys.
function highlights(pasts) {
  const marks = new Map(pasts.flatMap(past => past.marks.map(mark => [mark.at, mark])));
  const largest = pasts.flatMap(past => past.changes.map(change => ({ ...change, volume: past.Name })))
    .sort((a, b) => b.bytes - a.bytes).slice(0, LARGEST).map(c => ({ at: c.at, note: `then ${size(c.bytes)} changed in ${c.volume}` }));
  return [...largest, ...marks.values()].sort((a, b) => b.at - a.at).filter(row => matches(row.note));
}

function draw(owner) {
  const command = `shoal ${cluster.Volumes.includes(owner) ? 'volume' : 'stack'} points ${owner.Name}`;
  const top = heading(owner.Name, null, joined('its past', `${command} lists every minute`));
  if (loaded.href !== owner.href) return top;
  const pasts = loaded.pasts.filter(past => !past.error), rows = highlights(pasts);
  return [top, loaded.pasts.filter(past => past.error).map(past => h('p.soft', past.error)),
    section('Changes', 'the data that was replaced after each point', pasts.length ? plots(pasts) : empty('No points.')),
    // A time is rounded up, as in the command's list, because the second before belongs to an earlier point.
    section('Events and largest changes', '', table(['Time', 'What'], rows,
      row => [local(Math.ceil(row.at / 1000) * 1000), row.note], 'Nothing has happened yet.'))];
}

export const pointsPage = { load, draw };
