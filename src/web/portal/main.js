// Signing in, navigation, and the frame around every page. A page's module loads on first use.
import {
  ADMIN, SESSION, actAs, actingAs, borrowSession, get, hasStatus, hasToken, isNewTab, signIn,
  signOut,
} from './api.js';
import { icon } from './icons.js';
import {
  h, html, render, useEffect, useErrorBoundary, useLayoutEffect, useRef, useState,
} from './lib.js';
import { useGet } from './load.js';
import { rightsFollow } from './rights.js';
import { messageOf } from './text.js';
import { button, command, empty, href, iconButton, loaded, muted, notice } from './ui.js';

/** @typedef {[name: string, title: string, icon: IconName, key: string]} Page */

/** The page `name` is the default export of tenant/name.js. @type {Page[]} */
const TENANT = [
  ['projects', 'Projects', 'grid', 'd'],
  ['instances', 'Instances', 'box', 'i'],
  ['services', 'Services', 'copy', 's'],
  ['secrets', 'Secrets', 'lock', 't'],
  ['images', 'Images', 'layers', 'm'],
  ['networks', 'Networks', 'network', 'n'],
  ['firewall', 'Firewall', 'shield', 'f'],
  ['volumes', 'Volumes', 'disk', 'v'],
  ['files', 'Files', 'folder', 'o'],
  ['jobs', 'Jobs', 'play', 'j'],
  ['access', 'Access', 'key', 'k'],
  ['audit', 'Audit log', 'file', 'u'],
  ['billing', 'Usage and bill', 'bill', 'b'],
];

/** Of operator/name.js. @type {Page[]} */
const OPERATOR = [
  ['rack', 'Rack', 'rack', 'r'],
  ['accounts', 'Accounts', 'users', 'a'],
  ['packages', 'Packages', 'tag', 'p'],
  ['pools', 'Address pools', 'globe', 'l'],
  ['events', 'Events', 'pulse', 'e'],
];

const BORROW_MS = 400; // before a new tab says "Sign in"
const PAGES = [...TENANT, ...OPERATOR];
const root = document.body.appendChild(document.createElement('div'));
const logo = html`<img src="/--portal/icon.svg" alt="" />`;
const theme = document.documentElement.style;

function toggleTheme() {
  const system = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
  theme.colorScheme = (theme.colorScheme || system) === 'dark' ? 'light' : 'dark';
  localStorage.setItem('theme', theme.colorScheme);
}

/** Notices and dialogs end with it (action.js). */
const endSession = () => dispatchEvent(new Event('sessionend'));

let lastKey = '';

/** @param {KeyboardEvent} event */
function shortcut(event) {
  const typing = 'dialog, textarea, select, input:not([type=checkbox])';
  if (event.ctrlKey || event.metaKey || event.altKey ||
      /** @type {Element} */ (event.target).closest(typing)) return;
  const page = lastKey === 'g' && PAGES.find(([, , , key]) => key === event.key);
  lastKey = event.key;
  if (page) location.hash = href(page[0]);
  if (event.key === '/') {
    event.preventDefault();
    /** @type {HTMLElement | null} */ (document.querySelector('[type=search]'))?.focus();
  }
}

/** @param {string} [problem] */
const welcome = (problem) => html`
  <main class="welcome"><div class="card">
    ${logo}<h1>Sign in to triton</h1>
    ${problem && notice('warn', 'Not signed in:', problem)}
    <p>There is no password. This command uses your key to make a one-time link:</p>
    ${command('triton portal')}
    <p class="muted">On macOS and Windows, with the npm client:</p>
    ${command('npx triton cloudapi -X POST -d "{}" /my/portal')}
  </div></main>`;

/** @param {Page} page @param {string[]} path */
const moduleOf = (page, path) => page[0] === 'instances' && path.length ? './instance/page.js'
  : `./${TENANT.includes(page) ? 'tenant' : 'operator'}/${page[0]}.js`;

/** @param {PageProps & {page: Page}} props */
function Content({ page, ...props }) {
  const [module, setModule] = useState(
    /** @type {Load<{default: (props: PageProps) => View}>} */ ({}));
  const [crash] = useErrorBoundary(reportError);
  useLayoutEffect(() => {
    import(moduleOf(page, props.path))
      .then((data) => setModule({ data }), (error) => setModule({ error }));
  }, []);
  const error = crash ?? module.error;
  if (!error) return loaded(module, (data) => h(data.default, props));
  return empty('alert', 'Could not show this page', messageOf(error),
    button('Reload', () => location.reload()));
}

/** The page to open on, once it is known. It stays, even if the first project appears meanwhile.
 * @param {Session} session */
function useHome(session) {
  const [home, setHome] = useState(/** @type {Page | undefined} */ (undefined));
  useLayoutEffect(() => {
    (session.quorum ? get(`${ADMIN}/projects`).catch(() => []) : Promise.resolve([])).then(
      (all) => setHome(all.length ? TENANT[0] : session.operator ? OPERATOR[0] : TENANT[1]));
  }, []);
  return home;
}

/** @param {PageProps & {error?: Error}} props */
function Frame({ session, error, path: [name, ...path] }) {
  const [menuOpen, setMenuOpen] = useState(false);
  const main = useRef(/** @type {HTMLElement | null} */ (null));
  const home = useHome(session);
  const page = PAGES.find((p) => p[0] === name) ?? home;
  useEffect(() => {
    if (page) document.title = `${page[1]} · ${session.datacenter} · triton`;
  }, [page]);
  // Only with the user's own step: any later, it would take the focus from what they chose next.
  useLayoutEffect(() => {
    main.current?.focus();
    scrollTo(0, 0);
  }, [name, path[0]]);

  /** @param {string} title @param {Page[]} pages */
  const section = (title, pages) => html`<h2>${title}</h2>${pages.map((p) => html`
    <a href=${href(p[0])} aria-current=${p === page ? 'page' : null} title="g, then ${p[3]}">
      ${icon(p[2])}${p[1]}
    </a>`)}`;
  return html`
    <aside class=${menuOpen ? 'open' : ''}>
      <header>
        ${logo}<strong>triton</strong>${muted(session.datacenter)}
        ${iconButton('menu', 'Menu', () => setMenuOpen(!menuOpen))}
      </header>
      <nav aria-label="Pages" onClick=${() => setMenuOpen(false)}>
        ${session.operator && section('Data center', OPERATOR)}${section('Account', TENANT)}
      </nav>
      <footer>
        <span>${session.account}${session.user && `/${session.user}`}</span>
        ${iconButton('moon', 'Light or dark', toggleTheme)}
        ${iconButton('exit', 'Sign out', signOut)}
      </footer>
    </aside>
    <main ref=${main} tabindex="-1">
      ${error ? notice('bad', 'No connection.', `${error.message}. This page keeps trying.`)
        : !session.quorum && notice('bad', 'No quorum.', 'This node cannot reach a majority of ' +
          'the voters. Nothing can be changed until they are back, and what you see may be old.')}
      ${session.actor && notice('warn', `You act as ${session.account}.`, [
        `Its audit log names ${session.actor} for each change. `,
        button(`Back to ${session.actor}`, () => actAs(''))])}
      ${page && (OPERATOR.includes(page) && !session.operator
        ? empty('shield', 'Not allowed', 'This page is for operators.')
        : h(Content, { key: `${page[0]}/${path[0]}`, page, session, path }))}
    </main>`;
}

/** @param {{path: string[]}} props */
function App({ path }) {
  /** @type {Load<Session>} */
  const { data, error } = useGet(SESSION);
  const ended = hasStatus(error, 401, 403);
  useEffect(() => {
    if (ended && actingAs()) actAs(''); // the operator's own session may still be good
    else if (ended) endSession();
  }, [ended]);
  if (data) rightsFollow(data);
  if (ended) return welcome(error?.message);
  return data ? h(Frame, { session: data, error, path }) : loaded({ error }, () => null);
}

function currentPath() {
  try {
    return location.hash.split('/').slice(1).filter(Boolean).map(decodeURIComponent);
  } catch {
    return [];
  }
}

async function navigate() {
  const secret = /^#login=(.*)/.exec(location.hash)?.[1];
  if (secret) {
    history.replaceState(null, '', location.pathname);
    render(null, root);
    endSession();
    const problem = await signIn(secret).catch(messageOf);
    if (problem) return render(welcome(problem), root);
  }
  render(hasToken() ? h(App, { path: currentPath() }) : welcome(), root);
}

document.getElementById('unloaded')?.remove();
theme.colorScheme = localStorage.getItem('theme') ?? '';
addEventListener('keydown', shortcut);
addEventListener('hashchange', navigate);
if (isNewTab() && !location.hash.startsWith('#login=')) {
  borrowSession().then(navigate);
  setTimeout(() => hasToken() || navigate(), BORROW_MS);
} else {
  navigate();
}
