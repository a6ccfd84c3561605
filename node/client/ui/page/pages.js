// The pages. A page is { draw, load }: load fetches what it needs besides the overview.
import { get, h, joined, plural, shortImage, withCode } from './elements.js';
import * as lists from './lists.js';
import { loadLastWords, loadSearch, loadTail, searchLink, searchPage, tail } from './logs.js';
import { ago, cluster, current, isDown, isWrong, sum } from './model.js';
import { alike, anchor, bar, between, empty, figure, heading, linkTo, list, nothing, pressure, ratio, some } from './parts.js';
import { pointsPage } from './points.js';
import { loadSurvival, promiseCards, reloadSurvival, survival } from './promises.js';
import { loadTimeline, timelineOf, timelinePage } from './timeline.js';
import { loadUsage, usageCharts } from './usage.js';

const FIRST_FINDINGS = 5, FIRST_OPERATIONS = 5, FIRST_CARDS = 8, FIRST_SERVICES = 10; // on the overview

const unlessEmpty = (items, part) => items.length ? part(items) : nothing();
const volumesOf = services => cluster.Volumes.filter(v => v.services.some(s => services.includes(s)));
const hostsOf = services => cluster.hosts.filter(host => services.includes(host.service));
const findingsOf = (...subjects) => cluster.findings.filter(f => subjects.includes(f.subject));
const operationsOf = (...subjects) => cluster.Operations.filter(op => op.subject && subjects.includes(op.subject));
const unfinished = operations => operations.filter(op => op.State !== 'done');

function tasksRunning(services) {
  const lasting = lists.lasting(services);
  return ratio('Tasks running', sum(lasting, 'Running'), sum(lasting, 'Desired'));
}

function overviewPage() {
  const health = cluster.Health, problems = cluster.findings.filter(isWrong).length + (health.FindingsLeftOut ?? 0);
  return [
    heading('Cluster', problems ? [health.Healthy ? 'warn' : 'bad', plural(problems, 'problem')] : ['good', 'healthy'],
      joined(`As seen by ${cluster.byId.get(cluster.NodeID)?.Name}`, 'read-only')),
    h('.grid.figures', ratio('Nodes ready', health.NodesReady, health.Nodes),
      ratio('Managers reachable', health.ManagersReachable, health.Managers),
      ratio('Services converged', health.ServicesConverged, health.Services), tasksRunning(cluster.Services)),
    lists.findings(cluster.findings, FIRST_FINDINGS, health.FindingsLeftOut),
    lists.operations(unfinished(cluster.Operations), FIRST_OPERATIONS),
    unlessEmpty(cluster.Stacks, stacks => lists.stacks(stacks, FIRST_CARDS)), lists.nodes(cluster.Nodes, FIRST_CARDS),
    lists.services(cluster.Services, FIRST_SERVICES), lists.notes(cluster.findings, FIRST_FINDINGS)];
}

let notices;
const historyPage = {
  load: async () => { notices = (await get('history')).reverse(); },
  draw: () => !notices ? h('.card.empty', 'The history is not known yet.') : notices.length ? lists.notices(notices) : empty('Nothing has happened yet.'),
};

const survivalPage = {
  load: reloadSurvival,
  draw: () => survival() ? lists.survival(survival()) : h('.card.empty', 'It is not known yet what would survive.'),
};

const problemsPage = () => [
  cluster.findings.some(isWrong) ? lists.findings(cluster.findings, Infinity, cluster.Health.FindingsLeftOut) : empty('No problems.'),
  lists.notes(cluster.findings)];

const stackPage = stack => [
  heading(stack.Name, stack.state, between(' · ', ['stack', lists.lastDeploy(stack), searchLink(stack),
    volumesOf(stack.services).some(v => v.Mirror) && anchor(`${stack.href}/past`, 'See its past')])),
  promiseCards(stack),
  lists.findings(findingsOf(stack, ...stack.services), FIRST_FINDINGS),
  lists.operations(unfinished(operationsOf(stack, ...stack.services))),
  lists.services(stack.services), unlessEmpty(hostsOf(stack.services), lists.hosts), lists.history(stack),
  unlessEmpty(cluster.Networks.filter(n => n.stack === stack || n.services.some(s => s.stack === stack)), lists.networks),
  unlessEmpty(volumesOf(stack.services), lists.volumes), lists.notes(findingsOf(stack, ...stack.services), FIRST_FINDINGS)];

function servicePage(s) {
  const place = why => why.Slot ? `${s.Name}.${why.Slot}` : why.Node ?? s.Name;
  const reasons = [...s.Why.Reasons, ...s.Why.Places.filter(why => why.Code !== 'outdated')];
  return [
    heading(s.Name, s.state, between(' · ', [s.stack && ['stack ', linkTo(s.stack, s.Stack, 'a.more')],
      joined(s.Mode, shortImage(s.Image), lists.portsOf(s), `changed ${ago(s.Changed)}`)])),
    h('.grid.figures', ratio('Tasks running', s.Running, s.Desired),
      figure('Nodes in use', new Set(current(s).map(t => t.node).filter(Boolean)).size, `of ${cluster.Nodes.length}`),
      figure('Recent failures', s.tasks.filter(t => t.state[0] === 'bad' && t.state[1] !== 'restarting').length, '')),
    lists.operations(operationsOf(s, s.stack)),
    list('Reasons', s.Why.Message, alike(reasons, why => why.Message).map(([why, ...others]) => [
      h('p.soft', some([why, ...others].map(place))), h('p', withCode(why.Message)),
      (why.Filters ?? []).filter(f => !why.Message.includes(f.Message)).map(f => h('p.soft', withCode(f.Message)))])),
    usageCharts(s), timelineOf(s), tail(s), lists.tasks(s.tasks), unlessEmpty(hostsOf([s]), lists.hosts),
    unlessEmpty(s.networks, lists.networks), unlessEmpty(volumesOf([s]), lists.volumes)];
}

function nodePage(n) {
  const end = n.report?.CertificateEnd;
  // A service that waits for a lost node may have no task there any more.
  const waiting = !isDown(n) ? [] : [...new Set([...n.tasks.map(t => t.service), ...cluster.Volumes.filter(v => v.node === n).flatMap(v => v.services)])]
    .filter(s => s.Running < s.Desired);
  return [
    heading(n.Name, n.state,
      joined(n.Role, n.Address, `version ${n.Version}`, end && `certificate valid until ${end.slice(0, 10)}`, n.ID)),
    n.report && h('.grid.figures',
      lists.meters(n).map(([label, share, value, unit]) => figure(label, value, unit, bar(share, pressure(share))))),
    lists.findings(findingsOf(n, ...waiting)), unlessEmpty(waiting, lists.services), lists.operations(operationsOf(n)),
    usageCharts(n), timelineOf(n), lists.tasks(n.tasks),
    unlessEmpty(cluster.Volumes.filter(v => v.node === n || v.Mirror?.node === n), lists.volumes),
    unlessEmpty(cluster.Addresses.filter(a => a.node === n), lists.floating), lists.paths(n), lists.notes(findingsOf(n))];
}

const networkPage = n => [
  heading(n.Name, null, between(' · ', [n.stack && ['stack ', linkTo(n.stack, n.Stack, 'a.more')], joined(lists.traits(n), ...n.Subnets)])),
  lists.findings(findingsOf(n)), lists.addresses(n), lists.notes(findingsOf(n))];

const loadStacks = item => Promise.all([loadLastWords(item), loadSurvival()]);

// By the address after #/, with * for the object that the page gets.
export const PAGES = new Map([
  ['', { draw: overviewPage, load: loadStacks }],
  ['problems', { draw: problemsPage, load: loadLastWords }],
  ['history', historyPage],
  ['usage', timelinePage(24)],
  ['usage-hour', timelinePage(1)],
  ['usage-week', timelinePage(168)],
  ['survival', survivalPage],
  ['operations', { draw: () => cluster.Operations.length ? lists.operations(cluster.Operations) : empty('No operations yet.') }],
  ['stacks', { draw: () => lists.stacks(cluster.Stacks), load: loadSurvival }],
  ['stacks/*', { draw: stackPage, load: loadStacks }],
  ['stacks/*/logs', { draw: searchPage, load: loadSearch, isSearch: true }],
  ['stacks/*/past', pointsPage],
  ['services', { draw: () => [lists.operations(unfinished(cluster.Operations.filter(op => op.Kind === 'update'))), lists.services(cluster.Services)] }],
  ['services/*', { draw: servicePage, load: s => Promise.all([loadUsage(s), loadTimeline(24, s), loadTail(s), loadSurvival()]) }],
  ['services/*/logs', { draw: searchPage, load: loadSearch, isSearch: true }],
  ['nodes', { draw: () => lists.nodes(cluster.Nodes) }],
  ['nodes/*', { draw: nodePage, load: n => Promise.all([loadUsage(n), loadTimeline(24, n), loadSurvival()]) }],
  ['networks', { draw: () => lists.networks(cluster.Networks) }],
  ['networks/*', { draw: networkPage }],
  ['addresses', { draw: () => [lists.floating(cluster.Addresses), lists.hosts(cluster.hosts)] }],
  ['volumes', { draw: () => lists.volumes(cluster.Volumes), load: loadSurvival }],
  ['volumes/*', pointsPage],
]);
