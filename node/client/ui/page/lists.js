// The sections that list one kind of object. Each takes the objects, and applies the filter.
import { h, joined, matches, moment, parseUp, plural, set, shortImage, size, withCode } from './elements.js';
import { lastLine } from './logs.js';
import { OUTCOMES, ago, cluster, current, isWrong, span, sum } from './model.js';
import { alike, anchor, badge, bar, between, empty, links, linkTo, list, pressure, section, some, table } from './parts.js';
import { backupOf, promiseBadges, promisesOf, survival as survivalFacts, verdictOf } from './promises.js';
import { usageCells } from './usage.js';

const TILES_MAX = 12, CHIPS_MAX = 10;

export const portsOf = service => (service.Endpoint.Ports ?? [])
  .map(p => `${p.PublishedPort ?? '*'} → ${p.TargetPort}/${p.Protocol}`).join(', ');

// The note of a section that shows only the first `max` of `count`.
const counted = (count, max, href) => count > max ? [`${max} of ${count} · `, anchor(href, 'Show all')] : count;

function tiles(tasks) {
  const tile = t => set(linkTo(t.service, '', `a.${t.state[0]}${t.Outdated ? '.outdated' : ''}`),
    { title: joined(t.Name, t.state[1], t.node?.Name, t.Outdated && 'previous version'), tabIndex: -1 });
  return h('.tiles', tasks.slice(0, TILES_MAX).map(tile), tasks.length > TILES_MAX && h('span.soft', `+${tasks.length - TILES_MAX}`));
}

// Rows of service, text and state.
function chips(rows, owner) {
  const chip = ([service, text, [tone, word]]) => set(linkTo(service, text, `a.cut.${tone}`), { title: joined(service.Name, word) });
  return h('.chips.foot', rows.slice(0, CHIPS_MAX).map(chip), rows.length > CHIPS_MAX && linkTo(owner, `+${rows.length - CHIPS_MAX}`, 'a.idle'),
    !rows.length && h('span.soft', 'No tasks'));
}

// --- Problems and operations

// A link replaces the advice to run a command that only shows what the service's page has.
function serviceAdvice(service, all) {
  const remedies = [...new Set(all.map(f => f.Remedy.replace(/(^|; )`shoal service (why|ps|logs|history)[^;]*/, '')))];
  const cause = f => f.Message.slice(f.Message.lastIndexOf(': ') + 1), causes = alike(all, cause).slice(1).map(([f]) => f);
  return [causes.map(f => h('p.soft', withCode(f.Message.replace(`service ${service.Name}: `, '')))), lastLine(service),
    h('p.soft', between(' · ', [linkTo(service, 'Reasons, logs and tasks', 'a.more'), ...remedies.filter(Boolean).map(text => h('span', withCode(text)))]))];
}

function findingList(title, all, max, leftOut) {
  const found = all.filter(f => matches(f.all.map(own => own.Message)));
  const advice = f => f.subject?.Why ? serviceAdvice(f.subject, f.all) : h('p.soft', withCode(f.Remedy));
  return list(title, [counted(found.length, max, '#/problems'), leftOut > 0 && ` · ${leftOut} more are not reported`],
    found.slice(0, max).map(f => [badge(f.state), h('p', f.subject?.href ? linkTo(f.subject, withCode(f.Message), 'a') : withCode(f.Message)), advice(f)]));
}

export const findings = (all, max = Infinity, leftOut = 0) => findingList('Needs attention', all.filter(isWrong), max, leftOut);
export const notes = (all, max = Infinity) => findingList('Notes', all.filter(f => !isWrong(f)), max, 0); // nothing is wrong yet

export function notices(all) {
  const found = all.filter(n => matches(n.Kind, n.Message)), local = time => new Date(time).toLocaleString();
  const tone = n => ({ error: 'bad', warning: 'warn' })[n.Severity] ?? (n.Kind === 'ended' ? 'good' : 'idle');
  return list('History', String(found.length), found.map(n => [badge([tone(n), n.Kind]), h('p', withCode(n.Message)),
    h('p.soft', joined(local(n.Time), n.Count > 1 && `the last of ${n.Count}, at ${local(n.LastTime)}`))]));
}

export function operations(all, max = Infinity) {
  const found = all.filter(op => matches(op.Kind, op.Target, op.state[1], op.Message));
  const progress = ({ Kind, Done, Total, Unit }) => Unit === 'bytes' ? `${size(Done)} of ${size(Total)}`
    : `${Done} of ${plural(Total, Unit.slice(0, -1))}${Kind === 'update' ? ' updated' : ''}`;
  return list('Operations', counted(found.length, max, '#/operations'), found.slice(0, max).map(op => {
    const isCounted = op.Total > 0 && op.State !== 'done';
    return [badge(op.state),
      h('.row', op.subject ? linkTo(op.subject) : h('b', op.Target),
        h('span.soft.cut', joined(op.Kind, op.Phase, ago(Date.parse(op.EndedAt ?? op.StartedAt)))), isCounted && h('span.end', progress(op))),
      isCounted && bar(op.Done / op.Total, op.state[0]), op.Message && h('p.soft', withCode(op.Message))];
  }));
}

// --- Stacks

export const lasting = services => services.filter(s => s.Mode !== 'job');
export const lastDeploy = ({ last }) => last && `revision ${last.Revision}, ${ago(last.Created)}`;

function stackCard(stack) {
  const short = s => s.Name.startsWith(`${stack.Name}_`) ? s.Name.slice(stack.Name.length + 1) : s.Name;
  const services = lasting(stack.services);
  return h('.card',
    h('', h('.row', linkTo(stack, stack.Name, 'a.name.cut'), badge(stack.state, '.end')),
      h('.soft', joined(`${sum(services, 'Running')} of ${plural(sum(services, 'Desired'), 'task')}`, lastDeploy(stack)))),
    promiseBadges(stack),
    chips(stack.services.map(s => [s, short(s), s.state]), stack));
}

export function stacks(all, max = Infinity) {
  const found = all.filter(stack => matches(stack.Name, stack.state[1], stack.services.map(s => s.Name), promisesOf(stack).map(([, [, words]]) => words)));
  return section('Stacks', counted(found.length, max, '#/stacks'),
    found.length ? h('.grid', found.slice(0, max).map(stackCard)) : empty('No stacks yet. Deploy one with `shoal stack deploy`.'));
}

function changeText({ Name, Kind, PreviousImage, Image }) {
  const [from, to] = [PreviousImage, Image].map(shortImage);
  if (Kind !== 'changed') return `${Name} ${Kind}`;
  return `${Name}: ${from !== to ? `${from} → ${to}` : PreviousImage !== Image ? `another image of ${to}` : 'settings changed'}`;
}

export function history(stack) {
  const cause = r => r.Cause === 'found' ? 'changed by other commands' : r.RollbackTo ? `rollback to ${r.RollbackTo}` : r.Cause;
  const changes = r => [...r.Changes.map(changeText), r.ChangesLeftOut && `${r.ChangesLeftOut} more`].filter(Boolean);
  const found = stack.Revisions.filter(r => matches(r.State, r.Author, r.Reason, r.Changes ? changes(r) : [])).reverse();
  if (!stack.last) return section('History', '', empty('Only `shoal stack deploy` keeps a history.'));
  return list('History', '', found.map(r => [badge(OUTCOMES[r.Protection ?? r.State] ?? ['idle', r.State]),
    h('p', h('b', `Revision ${r.Revision} `),
      set(h('span.soft', joined(cause(r), r.Author, ago(r.Created))), { title: new Date(r.Created).toLocaleString() })),
    r.Reason && h('p', withCode(r.Reason)), r.Changes && h('p.soft', joined(...changes(r)) || 'no service changed')]));
}

// --- Services and tasks

export function services(all, max = Infinity) {
  const found = all.filter(s => matches(s.Name, s.Stack, shortImage(s.Image), s.state[1], portsOf(s)));
  return section('Services', counted(found.length, max, '#/services'),
    table(['Name', 'State', 'Tasks', 'Image', 'Ports', 'Changed'], found.slice(0, max), s => [
      [linkTo(s), s.Mode !== 'replicated' && h('span.soft', ` ${s.Mode}`)], badge(s.state),
      h('.row', h('span.count', s.Mode === 'job' ? `${s.Completed} done` : `${s.Running} / ${s.Desired}`), tiles(current(s))),
      set(h('.mono.cut', shortImage(s.Image)), { title: s.Image }), h('.mono', portsOf(s)), h('.soft', ago(s.Changed)),
    ], 'No services yet. Create one with `shoal service create`.'));
}

export function tasks(all) {
  const found = all.filter(t => matches(t.Name, t.ID, t.node?.Name, t.state[1], t.Err));
  return section('Tasks', found.length, table(['Name', 'State', 'Node', 'CPU', 'Memory', 'Changed', 'ID', 'Details'], found, t => [
    linkTo(t.service, t.Name, t.Current ? 'a.name' : 'a.soft'), badge(t.state), t.node && linkTo(t.node, t.node.Name, 'a'),
    ...usageCells(t), h('.soft', ago(t.Since)), h('.mono', t.ID.slice(0, 12)),
    t.Err ? h('p.soft', t.Err) : h('.soft', t.Outdated && 'previous version'),
  ], 'No tasks.'));
}

// --- Nodes

// Rows of label, share, value and unit.
export function meters({ report: r, NanoCPUs }) {
  const used = (label, all = 0, free = 0) => [label, 1 - free / all || 0, size(all - free), `of ${size(all)}`];
  const load = (r.LoadPercent ?? 0) / 100, cpus = NanoCPUs / 1e9;
  return [['Load', load, (load * cpus).toFixed(2), `on ${plural(cpus, 'CPU')}`],
    used('Memory', r.MemoryBytes, r.MemoryFreeBytes), used('Disk', r.DiskBytes, r.DiskFreeBytes)];
}

function nodeCard(n) {
  const meter = ([label, share, value, unit]) => set(
    h('.meter.soft', h('span', label), bar(share, pressure(share)), h('span.end', `${Math.round(100 * share)}%`)),
    { title: `${value} ${unit}` });
  const groups = new Map(); // the first task of each is its worst
  for (const task of current(n)) groups.set(task.service, [...groups.get(task.service) ?? [], task]);
  return h('.card',
    h('', h('.row', linkTo(n, n.Name, 'a.name.cut'), badge(n.state, '.end')), h('.soft', joined(n.Role, n.Address))),
    n.report ? meters(n).map(meter) : h('.empty', 'No report'),
    chips([...groups].map(([s, own]) => [s, own.length > 1 ? `${s.Name} ×${own.length}` : s.Name, own[0].state]), n));
}

export function nodes(all, max = Infinity) {
  const found = all.filter(n => matches(n.Name, n.Role, n.Role === 'leader' ? 'manager' : '', n.Address, n.state[1], current(n).map(t => t.service.Name)));
  return section('Nodes', counted(found.length, max, '#/nodes'),
    found.length ? h('.grid', found.slice(0, max).map(nodeCard)) : empty('No nodes.'));
}

export function paths(node) {
  const tones = { direct: 'good', relay: 'idle', tcp: 'warn', none: 'bad' };
  const found = (node.report?.Paths ?? []).filter(p => matches(p.Hostname, p.Route));
  return section('Paths', found.length, table(['To', 'Route', 'Via', 'Round trip', 'MTU', 'Reason'], found, p => [
    cluster.byId.has(p.NodeID) ? linkTo(cluster.byId.get(p.NodeID), p.Hostname, 'a') : p.Hostname,
    badge([tones[p.Route] ?? 'idle', p.Route]), h('.mono', p.Via ?? ''),
    p.RoundTripMicroseconds ? `${(p.RoundTripMicroseconds / 1000).toFixed(1)} ms` : '', `${p.MTU ?? ''}`, h('.soft', p.Reason ?? ''),
  ], 'No paths to other nodes are known.'));
}

// --- Networks and volumes

export const traits = n => joined(n.Ingress ? 'published ports' : n.Driver,
  n.Driver === 'overlay' && (n.Encrypted ? 'encrypted' : 'not encrypted'), n.Internal && 'internal', n.Attachable && 'attachable');

export function networks(all) {
  const found = all.filter(n => matches(n.Name, n.Subnets, traits(n), n.services.map(s => s.Name)));
  return section('Networks', found.length, table(['Name', 'Subnet', 'Kind', 'Services'], found, n => [
    linkTo(n), n.Subnets.map(subnet => h('.mono', subnet)), h('.soft', traits(n)), links(n.services),
  ], 'No networks.'));
}

export function addresses(network) {
  const bare = address => address?.replace(/\/.*/, '');
  const vip = s => bare(s.Endpoint.VirtualIPs?.find(({ NetworkID }) => NetworkID === network.ID)?.Addr);
  const address = t => bare(t.Addresses?.[network.ID]);
  const found = network.services.filter(s => matches(s.Name, vip(s)));
  const tasks = network.services.flatMap(current).filter(t => address(t) && matches(t.Name, t.node?.Name, address(t)));
  return [
    section('Services', found.length, table(['Name', 'State', 'Virtual IP'], found,
      s => [linkTo(s), badge(s.state), h('.mono', vip(s))], 'No service is on this network.')),
    section('Tasks', tasks.length, table(['Name', 'State', 'Node', 'Address'], tasks,
      t => [linkTo(t.service, t.Name), badge(t.state), t.node && linkTo(t.node, t.node.Name, 'a'), h('.mono', address(t))], 'No task is on this network.'))];
}

export function floating(all) {
  const found = all.filter(a => matches(a.Name, a.Address, a.node?.Name, a.state[1]));
  return section('Floating addresses', found.length, table(['Name', 'State', 'Address', 'Node', 'Details'], found, a => [
    h('b', a.Name), badge(a.state), h('.mono', a.Address), a.node && linkTo(a.node, a.node.Name, 'a'),
    a.State !== 'done' && h('p.soft', withCode(a.Message)),
  ], 'No floating addresses. Add one with `shoal address create`.'));
}

export function hosts(all) {
  const found = all.filter(host => matches(host.Name, host.service.Name, host.state[1], host.certificate?.Issuer));
  return section('Host names', found.length, table(['Name', 'Certificate', 'Service', 'Issuer', 'Valid until'], found, host => [
    h('.mono', host.Name), badge(host.state), linkTo(host.service, host.service.Name, 'a'),
    h('.soft', host.certificate?.Issuer), h('.soft', host.certificate?.NotAfter?.slice(0, 10)),
  ], 'No host names. Run `shoal https enable` to publish some.'));
}

const mirror = m => h('.row', badge(m.state), m.node && linkTo(m.node, m.node.Name, 'a'));

// A row of the survival report's `Backups`. Only that report knows the trials of stacks.
const backup = ({ BackedUpAt, TriedAt, TrialFailed }) => h('', h('.soft', BackedUpAt ? `taken ${ago(Date.parse(BackedUpAt))}` : 'none'),
  TriedAt && badge([TrialFailed ? 'bad' : 'good', `${TrialFailed ? 'trial failed' : 'restored and started'}, ${ago(Date.parse(TriedAt))}`]));

export function volumes(all) {
  const found = all.filter(v => matches(v.Name, v.Node, v.state[1], v.Mirror?.state[1], v.services.map(s => s.Name)));
  const facts = new Map(survivalFacts()?.Stacks.flatMap(stack => stack.Backups).map(b => [b.Volume, b]));
  const backupOfRow = v => (v.Services && facts.get(v.Name)) ?? { ...v, TriedAt: v.Trial?.EndedAt, TrialFailed: !v.Trial?.Passed };
  return section('Volumes', found.length, table(['Name', 'State', 'Node', 'Mirror', 'Size', 'Services', 'Backup'], found, v => [
    v.Mirror ? linkTo(v, v.Name, 'a.mono.cut') : h('.mono.cut', v.Name), badge(v.state), v.node ? linkTo(v.node, v.Node, 'a') : v.Node,
    v.Mirror ? mirror(v.Mirror) : h('.soft', 'none'), h('.soft', v.Size > 0 && size(v.Size)), links(v.services), backup(backupOfRow(v)),
  ], 'No named volumes.'));
}

// --- Survival

const COST_TONES = { nothing: 'good', seconds: 'good', outage: 'warn', data: 'bad' };

function lossesOf(stack, nodes) {
  const spared = nodes.filter(name => !stack.Losses.some(loss => loss.Node === name));
  const rows = alike(stack.Losses, loss => [loss.Cost, loss.Uncertain, loss.Reason, loss.Remedy]).map(same => ({ ...same[0], nodes: same.map(loss => loss.Node) }));
  const Uncertain = stack.Verdict === 'not known' && !rows.some(row => row.Uncertain); // as of a service that does not run
  return [...rows, ...spared.length ? [{ nodes: spared, Cost: 'nothing', Uncertain }] : []].map(loss => ({ stack, ...loss }));
}

export function survival({ Stacks, Nodes }) {
  const losses = Stacks.flatMap(stack => lossesOf(stack, Nodes)).filter(l => matches(l.stack.Name, l.nodes, l.Cost));
  const backups = Stacks.flatMap(stack => stack.Backups).filter(b => matches(b.Volume));
  const entrances = Stacks.flatMap(stack => stack.Entrances ?? []).filter(e => matches(e.Service, e.Name));
  const verdicts = Stacks.filter(stack => matches(stack.Name, verdictOf(stack)[1]));
  const unknown = Stacks.filter(stack => stack.Unknown && matches(stack.Name));
  return [
    section('Verdicts', verdicts.length, table(['Stack', 'If a machine is lost', 'If all machines are lost'], verdicts, stack => [
      stack.Name, badge(verdictOf(stack)), !stack.IsService && [badge(backupOf(stack)), h('p.soft', withCode(backupOf(stack)[2] ?? ''))],
    ], 'No services.')),
    section('What the loss of a machine would cost', losses.length,
      table(['Stack', 'Loss of', 'Costs', 'Why', 'Way out'], losses, l => [
        l.stack.Name, some(l.nodes), badge(l.Uncertain ? ['idle', 'not known'] : [COST_TONES[l.Cost] ?? 'idle', l.Cost]),
        h('p', withCode(l.Reason ?? '')), h('p.soft', withCode(l.Remedy ?? '')),
      ], 'No services.')),
    unknown.flatMap(stack => stack.Unknown.filter(why => !stack.Losses.some(loss => loss.Reason === why))
      .map(why => h('p.soft', withCode(`${stack.Name}: the cost is not known: ${why}`)))),
    section('The way in', entrances.length, table(['Service', 'Reached at', 'After a loss, through'], entrances,
      e => [e.Service, h('.mono', e.Name), e.Way], 'No published ports or host names.')),
    section('Backups', backups.length, table(['Volume', 'Backup', 'Oldest point'], backups, b => [
      h('.mono.cut', b.Volume), backup(b),
      b.OldestPoint ? [moment(parseUp(b.OldestPoint)), b.Reach > 0 && h('.soft', `room for about ${span(b.Reach / 1e6)}`)] : h('.soft', 'none'),
    ], 'No named volumes.'))];
}
