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
export const withCode = text => text.split('`').map((part, i) => i % 2 ? h('code', part) : part);
export const shortImage = image => (image ?? '').replace(/@sha256:.*/, '');

export function size(bytes) {
  const [unit, name] = [[2 ** 40, 'TiB'], [2 ** 30, 'GiB'], [2 ** 20, 'MiB']].find(([unit]) => bytes >= unit) ?? [1024, 'KiB'];
  return `${+(bytes / unit).toFixed(name === 'KiB' || bytes / unit >= 100 ? 0 : 1)} ${name}`;
}

// --- The field in the header

export const filter = () => $('input').value.trim();
export const matches = (...texts) => texts.flat().join(' ').toLowerCase().includes(filter().toLowerCase());

// --- Requests

export async function get(path) {
  const answer = await fetch(path).catch(() => { throw new Error('Cannot reach shoal ui. Is it still running?'); });
  if (answer.ok) return answer;
  const text = await answer.text();
  throw new Error(text.startsWith('{') ? JSON.parse(text).message : text);
}
