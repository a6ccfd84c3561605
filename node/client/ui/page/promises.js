// What a stack is protected from: the loss of a machine, a mistake, and the loss of all machines.
// The facts are those of `shoal survival`.
import { get, h, joined, moment, parseUp, plural, set, withCode } from './elements.js';
import { ago, cluster, span } from './model.js';
import { badge, nothing } from './parts.js';

// A manager rehearses the loss of every node for this answer, so it is asked less often than for the overview.
const RELOAD_MS = 15_000, PAUSE_PER_WORK = 20;

let last = {}; // the answer, the states of the nodes at its time, and when the next one is due

const nodeStates = () => cluster.Nodes.map(n => n.ID + n.State).sort().join();

// An old verdict may be a false one, so there is none after a failed request, or once a node has come or gone.
export const survival = () => cluster.hasLeader && last.nodes === nodeStates() ? last.answer : null;

export async function reloadSurvival() {
  if (!cluster.hasLeader) return; // the request would only wait
  const began = Date.now(), nodes = nodeStates(), answer = await get('survival').catch(() => null);
  last = { answer, nodes, due: Date.now() + Math.max(RELOAD_MS, PAUSE_PER_WORK * (Date.now() - began)) };
}

// For pages that are of use without it.
export async function loadSurvival() {
  if (cluster.Stacks.length && (!survival() || Date.now() >= last.due)) await reloadSurvival();
}

// Each of the next three returns a tone, a few words, and the details.

export function verdictOf({ Asked, Verdict, Losses, Unknown, Caveat }) {
  const worst = Losses.find(loss => loss.Cost === 'data') ?? Losses.find(loss => loss.Cost === 'outage');
  if (worst) return [Asked || worst.Cost === 'data' ? 'bad' : 'warn', 'depends on a single machine', `${worst.Node}: ${worst.Reason}`];
  return Verdict === 'survives' ? ['good', 'survives the loss of any one machine', Caveat] : ['idle', 'not known whether it survives', Unknown?.[0]];
}

// A stack goes back only as far as the volume with the shortest past.
function pastOf({ Backups: volumes }) {
  const lacking = volumes.filter(v => !v.OldestPoint).map(v => v.Volume);
  if (!volumes.length) return ['idle', 'no data to rewind'];
  if (lacking.length === volumes.length) return ['idle', 'cannot go back', 'no volume has points'];
  const oldest = Math.max(...volumes.filter(v => v.OldestPoint).map(v => parseUp(v.OldestPoint)));
  const words = `goes back ${span(cluster.Now - oldest)}`;
  return lacking.length ? ['warn', `${words}, in part`, `no points: ${lacking.join(', ')}`]
    : ['good', words, `${plural(volumes.length, 'volume')}, to ${moment(oldest)}`];
}

export function backupOf({ Name, AllMachines: all }) {
  const error = cluster.findings.find(f => f.Severity === 'error' && f.Code.startsWith('stack_backup') && f.subject?.Name === Name);
  if (!all.HasRepository) return error ? ['bad', 'backups fail', error.Message] : ['idle', 'no stack backup', 'add `backup` to `x-shoal`'];
  if (!all.BackedUpAt) return all.BackupFailed || error ? ['bad', 'first backup failed', 'see `shoal doctor`'] : ['busy', 'first backup is due'];
  const gaps = [...all.Unproved ? [`not in the tried backup: ${all.Unproved.join(', ')}`] : [], ...all.Omissions ?? []];
  const details = joined(`last backup ${ago(Date.parse(all.BackedUpAt))}`, error?.Message, ...gaps), when = ago(Date.parse(all.TriedAt));
  if (all.BackupFailed || error) return ['bad', 'backups fail', details];
  if (!all.TriedAt) return ['warn', 'backup not proved', details];
  if (all.TrialFailed) return ['bad', `trial failed ${when}`, details];
  return gaps.length ? ['warn', `partial backup proved ${when}`, details] : ['good', `backup proved ${when}`, details];
}

export function promisesOf(stack) {
  const facts = survival()?.Stacks.find(s => s.Name === stack.Name && !s.IsService);
  const all = [['If a machine is lost', verdictOf, 'survival'], ['After a mistake', pastOf, 'past'], ['If all machines are lost', backupOf, 'backup']];
  return stack.services.length ? all.map(([title, of, topic]) => [title, facts ? of(facts) : ['idle', `${topic} not known`]]) : [];
}

export const promiseBadges = stack =>
  h('.chips', promisesOf(stack).map(([, promise]) => set(badge(promise), { title: promise[2] ?? '' })));

export function promiseCards(stack) {
  const cards = promisesOf(stack).map(([title, promise]) =>
    h('.card', h('.soft', title), h('', badge(promise)), h('p.soft', withCode(promise[2] ?? ''))));
  return cards.length ? h('.grid.promises', cards) : nothing();
}
