// The last answer of /overview, with links between its objects and a state for each.
// A state is [tone, word]. Lists are sorted by it, so that what fails comes first.
import { plural, request } from './elements.js';

const OVERLOAD_PERCENT = 300;         // of a node's CPUs: for each task that runs, two wait
const FAILURE_RECENT_MS = 5 * 60_000; // older failures say nothing about the task that runs now
const STARTED_MS = 10_000;            // a task that has run this long has left a loop of crashes
const LAST_SHARE = 1 / 8;             // of a certificate's life, in which `shoal doctor` warns too
const TONES = ['bad', 'warn', 'busy', 'good', 'idle'];

export let cluster = null;

export const current = owner => owner.tasks.filter(task => task.Current);
export const isWrong = item => item.state[0] === 'bad' || item.state[0] === 'warn';
export const isDown = node => node?.State === 'down' || node?.State === 'disconnected';
export const sum = (items, member) => items.reduce((total, item) => total + item[member], 0);

const collator = new Intl.Collator('en', { numeric: true });
export const byName = (a, b) => collator.compare(a.Name, b.Name);
const byTone = (a, b) => TONES.indexOf(a.state[0]) - TONES.indexOf(b.state[0]);
const worstFirst = (a, b) => byTone(a, b) || byName(a, b);

export function span(ms) {
  const [length, name] = [[86400e3, 'day'], [3600e3, 'hour'], [60e3, 'minute']].find(([length]) => ms >= length) ?? [];
  return length ? plural(Math.floor(ms / length), name) : 'less than a minute';
}

// `time` is in milliseconds since 1970, or absent.
export function ago(time) {
  if (time && typeof time !== 'number') throw new TypeError(`the time ${time} must be a number`);
  return !time ? '' : cluster.Now - time < 60e3 ? 'just now' : `${span(cluster.Now - time)} ago`;
}

// --- States

export const OUTCOMES = {
  done: ['good', 'done'], in_progress: ['busy', 'deploying'], paused: ['bad', 'paused'], failed: ['bad', 'failed'],
  protecting: ['busy', 'protecting'], unprotected: ['warn', 'unprotected'],
  rolled_back: ['warn', 'rolled back'], held: ['warn', 'held'], replaced: ['idle', 'replaced'],
};
const UPDATES = {
  updating: ['busy', 'updating'], paused: OUTCOMES.paused,
  rollback_started: ['warn', 'rollback'], rollback_paused: OUTCOMES.paused,
};
const updateOf = ({ Update, Why }) =>
  UPDATES[Update?.State] && (['failed', 'held'].includes(Why.Verdict) ? OUTCOMES[Why.Verdict] : UPDATES[Update.State]);

const hasFailed = task => task.State === 'failed' || task.State === 'rejected';

// A task that crashes in a loop is replaced by one that waits, starts and runs for a moment.
function isRestarting(t, now) {
  const failures = t.service.failures.filter(old => old.Name === t.Name && now - old.Since < FAILURE_RECENT_MS).length;
  return t.State === 'running' ? failures > 1 && now - t.Since < STARTED_MS : failures > 0 && t.State !== 'pending';
}

function taskState(t, now) {
  const tones = { running: 'good', pending: 'warn', failed: 'bad', rejected: 'bad', complete: 'idle' };
  const backsOff = t.service.Why.Places.some(slot => slot.TaskID === t.ID && slot.Code === 'backs_off');
  if (t.State === 'running' && isDown(t.node)) return ['bad', 'lost'];
  if (t.State === 'running' && !t.Current) return ['idle', 'stopping'];
  if (t.Current && !hasFailed(t) && t.State !== 'complete' && (backsOff || isRestarting(t, now))) return ['bad', 'restarting'];
  return [tones[t.State] ?? (t.Current ? 'busy' : 'idle'), t.State];
}

function serviceState(s, isUnreachable) {
  const has = (...codes) => s.Why.Places.some(slot => codes.includes(slot.Code));
  const fails = has('backs_off', 'given_up', 'image_missing') || s.tasks.some(t => t.state[1] === 'restarting');
  if (updateOf(s) && !((fails || isUnreachable) && updateOf(s) === UPDATES.updating)) return updateOf(s);
  if (fails) return ['bad', 'failing'];
  if (has('no_suitable_node', 'waits_for_volume', 'no_free_port', 'no_free_address')) return [s.Running ? 'warn' : 'bad', 'blocked'];
  if (isUnreachable) return ['bad', 'unreachable'];
  if (!s.Why.AsDesired) return ['busy', 'converging'];
  return s.Running ? ['good', 'running'] : ['idle', s.Mode === 'job' ? 'complete' : 'stopped'];
}

function nodeState(n) {
  if (n.State !== 'ready') return [n.State === 'unknown' ? 'warn' : 'bad', n.State];
  if (n.Condition) return ['bad', n.Condition];
  if (n.result === 'no_answer') return ['warn', 'no answer'];
  if (n.report?.LoadPercent >= OVERLOAD_PERCENT) return ['warn', 'overloaded'];
  return n.Availability === 'active' ? ['good', 'ready'] : ['idle', n.Availability];
}

// The worse of its last deploy and its worst service.
function stackState(stack) {
  const deploy = OUTCOMES[stack.last?.Protection ?? stack.last?.State], states = stack.services.map(s => s.state);
  if (deploy && deploy !== OUTCOMES.done) states.unshift(deploy);
  return states.sort((a, b) => byTone({ state: a }, { state: b }))[0] ?? ['idle', 'empty'];
}

const VOLUME_TONES = { held: 'good', new: 'busy', missing: 'bad', orphaned: 'bad', failed: 'bad', copy: 'warn' };
const MIRRORS = {
  in_sync: ['good', 'in sync'], catching_up: ['busy', 'catching up'], behind: ['warn', 'behind'],
  impaired: ['warn', 'impaired'], missing: ['warn', 'no node'],
};
const ADDRESSES = { done: ['good', 'held'], in_progress: ['busy', 'waiting'] };

// `served` is what one proxy presents for a host name, or absent if no proxy has told.
function certificateState(served, now) {
  if (!served?.NotAfter) return served ? ['warn', 'none'] : ['idle', 'unknown'];
  const end = Date.parse(served.NotAfter), life = end - Date.parse(served.NotBefore);
  return end < now ? ['bad', 'expired'] : end - now < life * LAST_SHARE ? ['warn', 'expiring'] : ['good', 'valid'];
}

// --- Links

function linkTasks(data) {
  for (const task of data.Tasks) {
    const service = data.byId.get(task.ServiceID), node = data.byId.get(task.NodeID);
    Object.assign(task, { service, node, Name: `${service.Name}.${task.Slot || (node?.Name ?? '')}` });
    data.byId.set(task.ID, task);
    if (hasFailed(task) && !task.Outdated) service.failures.push(task);
  }
  for (const task of data.Tasks) task.state = taskState(task, data.Now);
  data.Tasks.sort((a, b) => b.Current - a.Current || (a.Current ? worstFirst(a, b) : hasFailed(b) - hasFailed(a) || b.Since - a.Since));
  for (const task of data.Tasks) {
    task.service.tasks.push(task);
    task.node?.tasks.push(task);
  }
}

// A stack that Docker's client has deployed is only a label of its services.
function linkStacks(data) {
  const stacks = new Map(data.Stacks.map(stack => [stack.Name, stack]));
  for (const { Stack } of data.Services)
    if (Stack && !stacks.has(Stack)) stacks.set(Stack, { Name: Stack, Revisions: [] });
  for (const stack of stacks.values())
    Object.assign(stack, { href: `#/stacks/${encodeURIComponent(stack.Name)}`, services: [], last: stack.Revisions.at(-1) });
  for (const item of [...data.Services, ...data.Networks]) item.stack = stacks.get(item.Stack);
  for (const service of data.Services) service.stack?.services.push(service);
  for (const stack of stacks.values()) {
    stack.state = stackState(stack);
    if (stack.ID) data.byId.set(stack.ID, stack);
  }
  data.Stacks = [...stacks.values()].sort(worstFirst);
}

function linkNetworks(data) {
  const named = new Map(data.Networks.sort(byName).map(network => [network.Name, network]));
  for (const s of data.Services) {
    const targets = [...s.Networks ?? [], ...(s.Endpoint.VirtualIPs ?? []).map(vip => vip.NetworkID)];
    s.networks = [...new Set(targets.map(target => data.byId.get(target) ?? named.get(target)))].filter(n => n?.services);
    for (const network of s.networks) network.services.push(s);
  }
}

function linkVolumes(data) {
  const users = new Map();
  for (const s of data.Services)
    for (const name of new Set([...s.Volumes ?? [], ...s.tasks.flatMap(task => task.Volumes ?? [])]))
      users.set(name, [...users.get(name) ?? [], s]);
  const placed = ({ NodeID }, state) => {
    const node = data.byId.get(NodeID);
    return { node, state: isDown(node) ? ['bad', 'node is down'] : state };
  };
  for (const v of data.Volumes)
    Object.assign(v, { href: `#/volumes/${v.Name}`, services: users.get(v.Name) ?? [] }, placed(v, [VOLUME_TONES[v.State] ?? 'idle', v.State]));
  for (const { Mirror: m } of data.Volumes)
    if (m) Object.assign(m, placed(m, MIRRORS[m.State] ?? ['idle', m.State]));
  data.Volumes.sort(worstFirst);
}

// Each proxy has its own certificate for a host name. The one that ends first is shown.
export function hostsOf(data) {
  const served = data.Nodes.flatMap(n => n.report?.HTTPS?.Names ?? []).sort((a, b) => collator.compare(a.NotAfter ?? '', b.NotAfter ?? ''));
  return data.Services.flatMap(service => (service.Hosts ?? []).map(Name => {
    const certificate = served.find(own => own.Host === Name);
    return { Name, service, certificate, state: certificateState(certificate, data.Now) };
  })).sort(worstFirst);
}

function linkAddresses(data) {
  for (const a of data.Addresses) Object.assign(a, { state: ADDRESSES[a.State] ?? ['bad', a.State], node: data.byId.get(a.NodeID) });
  data.Addresses.sort(worstFirst);
  data.hosts = hostsOf(data);
}

// A manager without operations tells only of each service's last change.
function linkOperations(data) {
  data.Operations ??= data.Services.filter(s => s.Why.Verdict).map(s => ({
    Kind: 'update', Target: s.Name, TargetID: s.ID, State: s.Why.Verdict, Message: s.Why.VerdictReason,
    Done: current(s).filter(t => !t.Outdated && t.State === 'running').length, Total: s.Desired, Unit: 'tasks',
  }));
  for (const op of data.Operations) {
    const state = op.State === 'in_progress' ? ['busy', 'in progress'] : OUTCOMES[op.State] ?? ['idle', op.State];
    Object.assign(op, { Name: op.Target, state, subject: data.byId.get(op.TargetID) });
  }
  data.Operations.sort(worstFirst);
}

// An update that keeps all replicas is no problem. The load is one only here: it comes and goes, and
// scripts rely on the findings of `shoal doctor`.
function collectFindings(data) {
  const isProgress = s => s?.Why && s.state === UPDATES.updating && s.Running >= s.Desired;
  const overloads = data.Nodes.filter(n => n.state[1] === 'overloaded').map(n => ({
    Severity: 'warning', SubjectID: n.ID, Remedy: 'its page shows which tasks use the CPU',
    Message: `node ${n.Name}: its load is ${(n.report.LoadPercent / 100).toFixed(1)} times what its CPUs can run`,
  }));
  const tones = { error: 'bad', warning: 'warn', note: 'idle' };
  const all = [...data.Health.Findings, ...overloads]
    .map(f => Object.assign(f, { Name: f.Message, state: [tones[f.Severity], f.Severity], subject: data.byId.get(f.SubjectID) }));
  // Within a severity: the loss of the leader, which explains the rest; what fails; others; the load.
  const rank = f => f.Code === 'no_leader' ? 0 : f.subject?.state?.[0] === 'bad' ? 1 : f.Code ? 2 : 3;
  const worst = new Map(); // of each service; its other findings are in `all`
  for (const f of all.sort((a, b) => byTone(a, b) || rank(a) - rank(b) || byName(a, b))) {
    const key = f.subject?.Why ? f.subject : f;
    if (!worst.has(key)) worst.set(key, Object.assign(f, { all: [] }));
    worst.get(key).all.push(f);
  }
  return [...worst.values()].filter(f => !isProgress(f.subject));
}

function link(answer) {
  const data = { ...answer, byId: new Map(), hasLeader: !answer.Health.Findings.some(f => f.Code === 'no_leader') };
  for (const [path, list] of [['nodes', data.Nodes], ['services', data.Services], ['networks', data.Networks]])
    for (const item of list)
      data.byId.set(item.ID, Object.assign(item, { href: `#/${path}/${item.ID}`, tasks: [] }));
  for (const service of data.Services) service.failures = [];
  for (const network of data.Networks) network.services = [];
  for (const { NodeID, Result, Report } of data.Health.NodeReports)
    Object.assign(data.byId.get(NodeID) ?? {}, { result: Result, report: Result === 'answered' && Report });
  linkTasks(data);
  const unreachable = new Set(data.Health.Findings.filter(f => f.Code === 'service_not_ready').map(f => f.SubjectID));
  for (const service of data.Services) service.state = serviceState(service, unreachable.has(service.ID));
  for (const node of data.Nodes) node.state = nodeState(node);
  data.Services.sort(worstFirst);
  data.Nodes.sort(worstFirst);
  linkStacks(data);
  linkNetworks(data);
  linkVolumes(data);
  linkAddresses(data);
  linkOperations(data);
  data.findings = collectFindings(data);
  data.byHref = new Map([...data.Nodes, ...data.Services, ...data.Stacks, ...data.Networks, ...data.Volumes].map(item => [item.href, item]));
  return data;
}

export async function loadCluster() {
  cluster = link(await request('overview', 'json'));
}
