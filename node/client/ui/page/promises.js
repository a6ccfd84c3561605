// What a stack is protected from: the loss of a machine, a mistake, and the loss of all machines.
// The facts are those of `shoal survival`.
import { get, h, joined, plural, set, withCode } from './elements.js';
import { ago, cluster } from './model.js';
import { badge, nothing } from './parts.js';

// A manager rehearses the loss of every node for this answer, so it is asked less often than for the overview.
const RELOAD_MS = 15_000, PAUSE_PER_WORK = 20;

export let survival = null;
let due = 0;

export async function reloadSurvival() {
  const began = Date.now();
  try {
    survival = await (await get('survival')).json();
  } catch (error) {
    survival = null; // an old verdict may be a false one
    throw error;
  } finally {
    due = Date.now() + Math.max(RELOAD_MS, PAUSE_PER_WORK * (Date.now() - began));
  }
}

// For pages that are of use without it.
export async function loadSurvival() {
  if (cluster.findings.some(f => f.Code === 'no_leader')) survival = null; // the request would only wait
  else if (cluster.Stacks.length && Date.now() >= due) await reloadSurvival().catch(() => {});
}

// Each of the next three returns a tone, a few words, and the details.

export function verdictOf({ Verdict, Losses, Unknown, Caveat }) {
  const worst = Losses.find(loss => loss.Cost === 'data') ?? Losses.find(loss => loss.Cost === 'outage');
  if (worst) return [worst.Cost === 'data' ? 'bad' : 'warn', 'depends on a single machine', `${worst.Node}: ${worst.Reason}`];
  return Verdict === 'survives' ? ['good', 'survives the loss of any one machine', Caveat] : ['idle', 'not known whether it survives', Unknown?.[0]];
}

// A stack goes back only as far as the volume with the shortest past.
function pastOf({ Backups: volumes }) {
  const lacking = volumes.filter(v => !v.OldestPoint).map(v => v.Volume);
  if (!volumes.length) return ['idle', 'no data to rewind'];
  if (lacking.length === volumes.length) return ['idle', 'cannot go back', 'no volume has points'];
  const oldest = Math.max(...volumes.filter(v => v.OldestPoint).map(v => Date.parse(v.OldestPoint)));
  const words = `goes back ${cluster.Now - oldest < 60_000 ? 'less than a minute' : ago(oldest).replace(' ago', '')}`;
  return lacking.length ? ['warn', `${words}, in part`, `no points: ${lacking.join(', ')}`]
    : ['good', words, `${plural(volumes.length, 'volume')}, to ${new Date(oldest).toLocaleString()}`];
}

export function backupOf({ AllMachines: all }) {
  if (!all.HasRepository) return ['idle', 'no stack backup', 'add `backup` to `x-shoal`'];
  if (!all.BackedUpAt) return all.BackupFailed ? ['bad', 'first backup failed', 'see `shoal doctor`'] : ['busy', 'first backup is due'];
  const details = joined(`last backup ${ago(Date.parse(all.BackedUpAt))}`, all.BackupFailed && 'a later attempt failed', ...all.Omissions ?? []);
  if (!all.TriedAt) return ['warn', 'backup not proved', details];
  const when = ago(Date.parse(all.TriedAt));
  if (all.TrialFailed) return ['bad', `trial failed ${when}`, details];
  if (all.Omissions?.length) return ['warn', `partial backup proved ${when}`, details];
  return [all.BackupFailed ? 'warn' : 'good', `backup proved ${when}`, details];
}

function promisesOf(stack) {
  const facts = survival?.Stacks.find(s => s.Name === stack.Name && !s.IsService);
  return facts ? [['If a machine is lost', verdictOf(facts)], ['After a mistake', pastOf(facts)], ['If all machines are lost', backupOf(facts)]] : [];
}

export const promiseBadges = stack =>
  h('.chips', promisesOf(stack).map(([, promise]) => set(badge(promise), { title: promise[2] ?? '' })));

export function promiseCards(stack) {
  const cards = promisesOf(stack).map(([title, promise]) =>
    h('.card', h('.soft', title), h('', badge(promise)), h('p.soft', withCode(promise[2] ?? ''))));
  return cards.length ? h('.grid.promises', cards) : nothing();
}
