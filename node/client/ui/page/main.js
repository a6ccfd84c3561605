// Navigation and refreshing. The address is #/KIND/ID/MORE?q=FILTER, so every view can be linked.
import { $, filter, h, joined, patch, plural, set } from './elements.js';
import { cluster, loadCluster } from './model.js';
import { PAGES } from './pages.js';

const REFRESH_MS = 3000;
const SLOW_MS = 5000; // a manager may wait three seconds for the reports of nodes

function route() {
  const [path, query] = location.hash.split(/\?(.*)/s), [, kind = '', id, more] = path.split('/');
  const page = PAGES.get([kind, id && '*', more].filter(Boolean).join('/')), item = cluster?.byHref.get(`#/${kind}/${id}`);
  return { path, kind, page, item, isFound: page && (item || !id), filter: new URLSearchParams(query).get('q') ?? '' };
}

function draw() {
  const { kind, page, item, isFound } = route();
  for (const a of $('nav').children) a.ariaCurrent = a.hash === `#/${kind.split('-')[0]}` ? 'page' : null;
  document.title = joined(item?.Name, 'Shoal');
  if (cluster)
    patch($('main'), h('main', isFound ? page.draw(item) : h('.card.empty', 'Not found. It may have been removed.'),
      cluster.TasksLeftOut > 0 && h('.empty', `${plural(cluster.TasksLeftOut, 'task')} of the cluster not shown.`)));
}

// One after the other, so that a late answer for the previous page does not replace this one's.
let loading = Promise.resolve();
const loadPage = () => loading = loading.catch(() => {}).then(async () => {
  const { page, item, isFound } = route();
  if (!cluster || !isFound || !page.load) return;
  await page.load(item);
  draw();
});

function showConnection(tone, word, message) {
  set($('#live'), { className: `badge ${tone}`, textContent: word });
  if ($('#alert').textContent !== message) $('#alert').textContent = message;
}

async function refresh() {
  const slow = setTimeout(() => showConnection('busy', 'waiting', $('#alert').textContent), SLOW_MS);
  try {
    if (document.hidden && cluster) return; // a tab in the background costs the cluster nothing
    await loadCluster();
    clearTimeout(slow);
    draw();
    showConnection('good', 'live', '');
    await loadPage();
  } catch (error) {
    const age = cluster ? ` This is the state at ${new Date(cluster.Now).toLocaleTimeString()}.` : '';
    showConnection('bad', 'offline', error.message + age);
    if (!cluster) patch($('main'), h('main', h('.card.empty', 'No manager has answered yet. The page keeps trying.')));
  } finally {
    clearTimeout(slow);
    setTimeout(refresh, REFRESH_MS);
  }
}

function enter() {
  const at = route(), isSearch = at.page?.isSearch;
  set($('input'), { value: at.filter, placeholder: isSearch ? 'Search the logs' : 'Filter' });
  if (isSearch) $('input').focus();
  scrollTo(0, 0);
  draw();
}

$('input').addEventListener('input', () => {
  history.replaceState(null, '', (route().path || '#/') + (filter() && `?${new URLSearchParams({ q: filter() })}`));
  draw();
});
addEventListener('hashchange', () => {
  enter();
  loadPage();
});
enter();
refresh();
