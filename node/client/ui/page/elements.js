// Elements and texts. A text only ever becomes a text node, so no name or log line is read as markup.

export const $ = selector => document.querySelector(selector);
export const set = Object.assign;

const withChildren = (element, children) => {
  element.append(...children.flat(3).filter(child => child || child === 0));
  return element;
};

// h('a.name.cut', 'text', otherElement): the selector is never made of the cluster's texts.
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  return withChildren(set(document.createElement(tag || 'div'), { className: classes.join(' ') }), children);
}

export function svg(tag, attributes, ...children) {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  return withChildren(element, children);
}

// Changes only what differs, which keeps focus, selection and scroll positions.
export function patch(old, fresh) {
  if (old.isEqualNode(fresh)) return;
  if (!old.cloneNode().isEqualNode(fresh.cloneNode())) return old.replaceWith(fresh);
  const children = [...fresh.childNodes];
  while (old.childNodes.length > children.length) old.lastChild.remove();
  children.forEach((child, i) => old.childNodes[i] ? patch(old.childNodes[i], child) : old.append(child));
}

// --- Texts

export const plural = (n, word) => `${n} ${word}${n === 1 ? '' : 's'}`;
export const joined = (...parts) => parts.filter(Boolean).join(' · ');
export const withCode = text => text.split(/`([^`]+)`/).map((part, i) => i % 2 ? h('code', part) : part);
export const shortImage = image => (image ?? '').replace(/@sha256:.*/, '');

export function size(bytes) {
  const [unit, name] = [[2 ** 40, 'TiB'], [2 ** 30, 'GiB'], [2 ** 20, 'MiB'], [1024, 'KiB']].find(([unit]) => bytes >= unit) ?? [1, 'B'];
  return `${+(bytes / unit).toFixed(unit <= 1024 || bytes / unit >= 100 ? 0 : 1)} ${name}`;
}

// A point's time, in the local zone and in a form that `--to` accepts. It is rounded up, because the
// second before belongs to an earlier point.
export function moment(time) {
  const at = Math.ceil(time / 1000) * 1000, offset = -new Date(at).getTimezoneOffset();
  const text = ms => new Date(ms).toISOString().replace('T', ' ');
  return `${text(at + 60_000 * offset).slice(0, 19)} ${offset < 0 ? '-' : '+'}${text(60_000 * Math.abs(offset)).slice(11, 16)}`;
}
export const parseUp = text => Date.parse(text) + /\.\d{3}\d*[1-9]/.test(text); // Date.parse() drops what is below a millisecond

// --- The field in the header

export const filter = () => $('input').value.trim();
export const matches = (...texts) => texts.flat().join(' ').toLowerCase().includes(filter().toLowerCase());

// --- Requests

const GIVE_UP_MS = 90_000; // `shoal ui` gives up sooner
const GAP_MS = 20_000;     // what is still needed is asked for again within this time

let visit = new AbortController(), gaps = new Map();

// The requests of the page that is left never return, so that no late answer replaces the next page's.
export function leavePage() {
  visit.abort();
  [visit, gaps] = [new AbortController(), new Map()];
}

// A gap is something that the open page should show, and could not get.
export const noteGap = (path, message) => gaps.set(path, { message, at: Date.now() });
export const lastGap = () => [...gaps.values()].findLast(gap => Date.now() - gap.at < GAP_MS)?.message;

export async function request(path, form, ...signals) {
  let answer, text;
  try {
    answer = await fetch(path, { signal: AbortSignal.any([AbortSignal.timeout(GIVE_UP_MS), ...signals]) });
    if (answer.ok) return await answer[form]();
    text = await answer.text();
  } catch {
    throw new Error('Cannot reach shoal ui. Is it still running?');
  }
  throw new Error((text.startsWith('{') ? JSON.parse(text).message : text) || `The answer has the status ${answer.status}.`);
}

// For the open page. `form` is the method of Response that reads the body.
export async function get(path, form = 'json') {
  const { signal } = visit;
  const [body, error] = await request(path, form, signal).then(body => [body], error => [null, error]);
  if (signal.aborted) return new Promise(() => {});
  gaps.delete(path);
  if (!error) return body;
  noteGap(path, error.message);
  throw error;
}
