// What pages are built of, whatever they show.
import { filter, h, set, withCode } from './elements.js';

const ROWS_MAX = 500;

export const badge = ([tone, word], more = '') => h(`span.badge.${tone}${more}`, word);
export const anchor = (href, text, selector = 'a.more') => set(h(selector, text), { href });
export const linkTo = (item, text = item.Name, selector = 'a.name') => anchor(item.href, text, selector);
export const section = (title, note, body) => h('section', h('h2', title, h('span.soft', note)), body);
export const nothing = () => h('section'); // keeps the place of the following sections, and so their scroll positions
export const heading = (title, state, ...note) => h('', h('.row', h('h1', title), state && badge(state)), h('p.soft', note));
export const empty = text => h('.card.empty', withCode(filter() ? 'Nothing matches the filter.' : text));
export const warning = text => h('.card.warning', withCode(text));
export const pressure = share => share > .9 ? 'bad' : share > .75 ? 'warn' : 'brand';
export const between = (separator, parts) => parts.filter(Boolean).flatMap((part, i) => i ? [separator, part] : [part]);

// Returns the items in lists of those that have the same key, so that one cause takes one row.
export const alike = (items, keyOf) => [...Map.groupBy(items, item => JSON.stringify(keyOf(item))).values()];
export const some = (names, max = 5) => names.slice(0, max).join(', ') + (names.length > max ? ` and ${names.length - max} more` : '');

export const list = (title, note, rows) =>
  rows.length ? section(title, note, h('.card.list', rows.map(([left, ...right]) => h('', left, h('', right))))) : nothing();

export function links(items, max = 4) {
  const shown = items.slice(0, max).map(item => linkTo(item, item.Name, 'a'));
  return [between(', ', shown), items.length > max && h('span.soft', ` and ${items.length - max} more`)];
}

export function bar(share, tone) {
  const fill = h('i');
  fill.style.width = `${Math.round(100 * Math.min(share || 0, 1))}%`;
  return h(`.bar.${tone}`, fill);
}

export const figure = (label, value, rest, below) =>
  h('.card', h('.soft', label), h('.figure', value, h('span.soft', ` ${rest}`)), below);
export const ratio = (label, part, all) => figure(label, part, `of ${all}`, bar(part / all, part < all ? 'warn' : 'good'));

export function table(titles, items, cells, whenEmpty) {
  if (!items.length) return empty(whenEmpty);
  return h('.card.scroll',
    h('table', h('thead', h('tr', titles.map(title => h('th', title)))),
      h('tbody', items.slice(0, ROWS_MAX).map(item => h('tr', cells(item).map(cell => h('td', cell)))))),
    items.length > ROWS_MAX && h('.empty', `${items.length - ROWS_MAX} more: use the filter.`));
}
