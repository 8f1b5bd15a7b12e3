/** Searches in the browser. The texts are loaded when the field is first used. */
const site = new URL("..", document.currentScript.src);
const field = document.querySelector("#site-search");
const results = document.querySelector("#site-results");
/** Nearly every section has these words, or words that begin with them. */
const STOP_WORDS =
  /(?<!\S)(?:a|an|and|at|can|do|does|for|from|how|i|in|is|it|my|of|should|the|to|what|when|why|with)(?![^\s?,])/gi;
/** A search for a pasted page would freeze the tab. */
const QUERY_LENGTH_MAX = 200;
let opening;

function element(tag, properties) {
  return Object.assign(document.createElement(tag), properties);
}

function load(name) {
  const src = new URL(`assets/${name}.js`, site).href;
  return new Promise((onload, onerror) => document.head.append(element("script", { src, onload, onerror })));
}

/** `deadMs` is found by "deadms" and by "dead". */
function termsOf(word) {
  return [...new Set([word, ...word.split(/(?<=[a-z])(?=[A-Z])/)])].map((term) => term.toLowerCase());
}

async function openIndex() {
  await Promise.all([load("minisearch"), load("sections")]);
  const index = new globalThis.MiniSearch({
    fields: ["title", "text"],
    storeFields: ["title", "page", "text"],
    tokenize: (text) => text.split(/[^\p{L}\p{N}]+/u),
    processTerm: termsOf,
    searchOptions: {
      boost: { title: 5 },
      prefix: true,
      fuzzy: 0.1,
      processTerm: (word) => word.toLowerCase(),
    },
  });
  index.addAll(globalThis.sections);
  return index;
}

function toLink({ id, title, page, text, terms }) {
  const start = text.lastIndexOf(" ", text.toLowerCase().indexOf(terms[0]) - 40) + 1;
  const link = element("a", { href: new URL(id, site).href });
  const parts = { b: title, small: page, span: text.slice(start, start + 170) };
  link.append(...Object.entries(parts).map(([tag, textContent]) => element(tag, { textContent })));
  return link;
}

/** A section need not have every word, but those that have more of them come first. */
function sectionsFor(index, query) {
  // A query of stop words alone may be an option's name.
  const words = query.replaceAll(STOP_WORDS, "").trim() || query;
  return index.search(words).toSorted((a, b) => b.queryTerms.length - a.queryTerms.length);
}

async function search() {
  const index = await (opening ??= openIndex());
  const query = field.value.trim().slice(0, QUERY_LENGTH_MAX);
  const found = sectionsFor(index, query).slice(0, 20);
  results.replaceChildren(...found.map(toLink));
  if (found.length === 0 && query !== "") results.append(element("p", { textContent: "Nothing found." }));
}

function move(event) {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  const stops = [field, ...results.querySelectorAll("a")];
  if (event.key === "Enter" && event.target === field) stops[1]?.click();
  if (event.key === "Escape") results.replaceChildren();
  if (step === undefined) return;
  event.preventDefault();
  stops[stops.indexOf(event.target) + step]?.focus();
}

field.addEventListener("focus", search);
field.addEventListener("input", search);
field.parentElement.addEventListener("keydown", move);
document.addEventListener("click", ({ target }) => target === field || results.replaceChildren());
document.addEventListener("keydown", (event) => {
  if (event.key !== "/" || event.target === field) return;
  event.preventDefault();
  field.focus();
});

const current = document.querySelector("[aria-current]");
current?.parentElement.scrollTo(0, current.offsetTop - innerHeight / 2);

// `?q=words` links to a search.
field.value = new URLSearchParams(location.search).get("q") ?? "";
if (field.value !== "") void search();
