// Navigation and refreshing. The address is #/KIND/ID/MORE?q=FILTER, so every view can be linked.
import { $, filter, h, joined, lastGap, leavePage, noteGap, patch, plural, set } from './elements.js';
import { cluster, loadCluster } from './model.js';
import { PAGES } from './pages.js';
import { empty } from './parts.js';

const REFRESH_MS = 3000;
const SLOW_MS = 5000; // a manager may wait three seconds for the reports of nodes

function route() {
  const [path, query] = location.hash.split(/\?(.*)/s), [, kind = '', id, more] = path.split('/');
  const page = PAGES.get([kind, id && '*', more].filter(Boolean).join('/')), item = cluster?.byHref.get(`#/${kind}/${id}`);
  return { path, kind, more, page, item, isFound: page && (item || !id), filter: new URLSearchParams(query).get('q') ?? '' };
}

function draw() {
  const { kind, more, page, item, isFound } = route(), group = kind.split('-')[0];
  for (const a of $('nav').children) a.ariaCurrent = a.hash === `#/${group}` ? 'page' : null;
  document.title = joined(item?.Name, more, !item && (group || 'overview').replace(/./, first => first.toUpperCase()), 'Shoal');
  if (!cluster) return;
  const main = h('main', isFound ? page.draw(item) : h('.card.empty', 'Not found. It may have been removed.'));
  if (!main.textContent) main.append(empty('Loading…'));
  if (cluster.TasksLeftOut > 0) main.append(h('.empty', `${plural(cluster.TasksLeftOut, 'task')} of the cluster not shown.`));
  patch($('main'), set(main, { tabIndex: -1 })); // as in index.html, so that the element stays, with its focus
}

// --- How far the page can be trusted

let answeredAt = Date.now(), failure; // of the overview
let loadingSince = 0;                 // the rest of the open page; 0: it is not being loaded

function connection() {
  const age = cluster ? ` This is the state at ${new Date(cluster.Now).toLocaleTimeString()}.` : '';
  if (failure) return ['bad', 'offline', failure + age];
  if (Date.now() - answeredAt > REFRESH_MS + SLOW_MS) return ['warn', 'waiting', `No manager has answered yet.${age}`];
  if (!cluster) return ['idle', 'loading', ''];
  if (lastGap()) return ['warn', 'incomplete', `A part of this page is missing: ${lastGap()}`];
  if (loadingSince && Date.now() - loadingSince > SLOW_MS) return ['warn', 'waiting', 'A part of this page is still being loaded, and may be outdated.'];
  return cluster.hasLeader ? ['good', 'live', ''] : ['warn', 'live', 'The cluster has no leader, so the states of nodes and tasks may be outdated.'];
}

function showConnection() {
  const [tone, word, message] = connection();
  set($('#live'), { className: `badge ${tone}`, textContent: word });
  if ($('#alert').textContent !== message) set($('#alert'), { className: tone, textContent: message });
}

// --- Loading. The overview never waits for the rest of a page.

async function loadPage() {
  const { page, item, isFound } = route();
  if (!cluster || !isFound || !page.load || loadingSince) return;
  loadingSince = Date.now();
  await page.load(item).catch(error => noteGap('', error.message));
  loadingSince = 0;
  draw();
  showConnection();
}

async function refresh() {
  try {
    if (document.hidden && cluster) return; // a tab in the background costs the cluster nothing
    await loadCluster();
    draw();
    [answeredAt, failure] = [Date.now(), null];
    loadPage();
  } catch (error) {
    failure = error.message;
    if (!cluster) $('main').replaceChildren(h('.card.empty', 'No manager has answered yet. The page keeps trying.'));
  } finally {
    showConnection();
    setTimeout(refresh, REFRESH_MS);
  }
}

// --- Navigation

const positions = new Map(); // how far each entry of the browser's history was scrolled

function enter() {
  const at = route(), isSearch = at.page?.isSearch;
  if (!history.state) history.replaceState(Math.random(), '');
  leavePage();
  loadingSince = 0;
  set($('input'), { value: at.filter, placeholder: isSearch ? 'Search the logs' : 'Filter' });
  draw();
  $(isSearch ? 'input' : 'main').focus({ preventScroll: true });
  scrollTo(0, positions.get(history.state) ?? 0);
  loadPage();
}

$('input').addEventListener('input', () => {
  history.replaceState(history.state, '', (route().path || '#/') + (filter() && `?${new URLSearchParams({ q: filter() })}`));
  draw();
});
history.scrollRestoration = 'manual';
addEventListener('scroll', () => history.state && positions.set(history.state, scrollY));
addEventListener('hashchange', enter);
addEventListener('redraw', draw);
setInterval(showConnection, 1000);
enter();
refresh();
