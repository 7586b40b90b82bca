// The shell around every page: login, navigation, preferences. It loads a page when it is opened.
import {
  emit,
  href,
  prefer,
  preference,
  route,
  send,
  session,
  useApi,
  useSignal,
} from "./lib/data.js";
import { failure, html, inUtc, loaded, tag, visible } from "./lib/view.js";
import { render, useErrorBoundary, useLayoutEffect, useState } from "./vendor/preact.js";

const NOTICE_MS = 6000;
const SYSTEM_DARK = matchMedia("(prefers-color-scheme: dark)");
const LOGO = document.querySelector("link[rel=icon]")?.getAttribute("href");

/** The menu. An entry leads to its first page; each page is a module in the folder of pages. */
const SECTIONS = [
  { title: "Overview", pages: ["overview", "broker"] },
  { title: "Map", pages: ["map", "partition"] },
  { title: "Topics", pages: ["topics", "topic"] },
  { title: "Schemas", pages: ["schemas", "subject"] },
  { title: "Groups", pages: ["groups", "group"] },
  { title: "Queues", pages: ["queues", "queue"] },
  { title: "Mirrors", pages: ["mirrors"] },
  { title: "Events", pages: ["events"] },
  { title: "Charts", pages: ["charts"] },
  { title: "Clients", pages: ["clients"] },
  { title: "Users", pages: ["users"] },
  { title: "ACLs", pages: ["acls"] },
  { title: "Quotas", pages: ["quotas"] },
  { title: "SQL", pages: ["sql"] },
];

/** @param {string} page */
const sectionOf = (page) => SECTIONS.find(({ pages }) => pages.includes(page));

/** @param {string} page @returns {Promise<{default: Page}>} */
async function importPage(page) {
  if (!sectionOf(page) && page !== "login") throw new Error("There is no such page.");
  return import(`./pages/${page}.js`).catch(() => {
    throw new Error("This page could not be loaded. The node is down, or it was upgraded.");
  });
}

/** @param {{page: string, query: Query}} props */
function Content({ page, query }) {
  const [{ data, error }, setModule] = useState(/** @type {Answer<{default: Page}>} */ ({}));
  const [crash] = useErrorBoundary((thrown) => reportError(thrown));
  useLayoutEffect(() => {
    importPage(page).then(
      (module) => setModule({ data: module }),
      (thrown) => setModule({ error: thrown }),
    );
    const names = [query.name, sectionOf(page)?.title, "Millrace"];
    document.title = visible(names.filter(Boolean).join(" · "));
    document.querySelector("main")?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [page, query.name]);
  if (!error && !crash) return data && html`<${data.default} query=${query} />`;
  return html`
    <h1>This page cannot be shown</h1>
    ${failure(error ?? crash)}
    <p><button onClick=${() => location.reload()}>Reload</button></p>`;
}

/** Says for a moment what the last action did. */
function Notice() {
  const change = useSignal("changed");
  const [over, setOver] = useState(change);
  useLayoutEffect(() => {
    const timer = setTimeout(() => setOver(change), NOTICE_MS);
    return () => clearTimeout(timer);
  }, [change]);
  return html`<div class="notice" role="status">
    ${change !== over && html`<p>${change?.detail}</p>`}
  </div>`;
}

function Switches() {
  const system = SYSTEM_DARK.matches ? "dark" : "light";
  const dark = (preference("theme") || system) === "dark";
  const other = dark ? "light" : "dark";
  const logOut = () =>
    send("DELETE", "session").then(
      () => emit("session"),
      (error) => emit("changed", `You are still logged in. ${error.message}`),
    );
  const logOutButton = html`<button onClick=${logOut}>Log out ${session.user}</button>`;
  return html`<div class="row switches">
    ${session.read_only && tag("Read-only")}
    <button role="switch" aria-checked=${String(inUtc())}
      onClick=${() => prefer("zone", inUtc() ? "" : "UTC")}>UTC</button>
    <button role="switch" aria-checked=${String(dark)}
      onClick=${() => prefer("theme", other === system ? "" : other)}>Dark</button>
    ${session.user && (session.login ? logOutButton : tag(session.user))}
  </div>`;
}

/** @param {string} page */
const menu = (page) => html`<nav aria-label="Pages">
  ${SECTIONS.map(
    ({ title, pages }) => html`
      <a href=${href(pages[0])} aria-current=${pages.includes(page) ? "page" : null}>${title}</a>`,
  )}
</nav>`;

const footer = () => html`<footer>
  Millrace ${session.version}, served by node ${session.node}. Press / to filter.
</footer>`;

function App() {
  useSignal("hashchange");
  useSignal("preference");
  document.documentElement.style.colorScheme = preference("theme");
  /** @type {Answer<Session>} */
  const answer = useApi("session", 60_000, "session");
  if (!answer.data) return html`<main>${loaded(answer, () => null)}</main>`;

  Object.assign(session, answer.data);
  const locked = session.login && !session.user;
  const { query, page } = locked ? { ...route(), page: "login" } : route();
  return html`
    <header>
      <a class="brand" href="#/"><img src=${LOGO} alt="" />Millrace</a>
      ${!locked && menu(page)}
      <${Switches} />
    </header>
    <main class="stack" tabindex="-1">
      <${Content} key=${`${page}/${query.name ?? query.id}`} page=${page} query=${query} />
    </main>
    ${!locked && html`${footer()}<${Notice} />`}`;
}

/**
 * The key "/" goes to the page's filter.
 * @param {KeyboardEvent} event
 */
function focusFilter(event) {
  const filter = document.querySelector("input[type=search]");
  const typing = document.activeElement?.closest("input, textarea, select, dialog");
  if (event.key !== "/" || typing || !(filter instanceof HTMLInputElement)) return;
  event.preventDefault();
  filter.focus();
  filter.select();
}

addEventListener("keydown", focusFilter);
SYSTEM_DARK.addEventListener("change", () => emit("preference"));
// The first page loads while the session is asked for. Content reports a failure.
importPage(route().page).catch(() => null);
render(html`<${App} />`, /** @type {Element} */ (document.getElementById("app")));
