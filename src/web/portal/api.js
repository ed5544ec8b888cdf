// The session, and requests to the public APIs. The token stays in this tab's storage: a cookie
// would also go to the ports that tenants publish on this host.

export const DOCKER = '/--docker';
export const ADMIN = '/--docker/triton/v1';
export const SESSION = '/--portal/session';

export class ApiError extends Error {
  /** @param {number} status 0: no response @param {string} message */
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

const token = () => sessionStorage.getItem('token') ?? '';
/** The account as which an operator works in this tab, or ''. */
export const actingAs = () => sessionStorage.getItem('act-as') ?? '';
const credential = () => actingAs() ? `${token()}~${actingAs()}` : token();
export const hasToken = () => token() !== '';
export const isNewTab = () => sessionStorage.getItem('token') === null;

/** One segment of a path. The browser would resolve dots to another object. @param {string} name */
export function segment(name) {
  if (/^\.{0,2}$/.test(name)) throw new Error(`"${name}" is not a valid name`);
  return encodeURIComponent(name);
}

/**
 * Throws ApiError unless the status is below 400.
 * @param {string} path
 * @param {RequestInit & {headers?: Values}} [init]
 */
export async function request(path, init = {}) {
  const headers = { ...init.headers, 'X-Auth-Token': credential() };
  const response = await fetch(path, { ...init, headers, credentials: 'omit' }).catch(() => {
    throw new ApiError(0, `${location.host} does not respond`);
  });
  if (response.status < 400) return response;
  const body = await response.json().catch(() => ({}));
  throw new ApiError(response.status, body.message ?? response.statusText);
}

/** @param {string} method @param {string} path @param {unknown} [body] */
async function call(method, path, body) {
  const headers = { 'Content-Type': 'application/json' };
  const text = await (await request(path, { method, headers, body: JSON.stringify(body) })).text();
  return text ? JSON.parse(text) : null;
}

export const get = call.bind(null, 'GET');
export const post = call.bind(null, 'POST');
export const put = call.bind(null, 'PUT');
export const remove = call.bind(null, 'DELETE');

/** @param {unknown} error @param {number[]} statuses */
export const hasStatus = (error, ...statuses) =>
  error instanceof ApiError && statuses.includes(error.status);

/** For extras that a role may deny without spoiling the page. @param {string} path */
export const getIfAllowed = (path) =>
  get(path).catch((error) => hasStatus(error, 403, 501) ? null : Promise.reject(error));

/** The APIs take the creation of what exists for a success, and drop its options.
 * @param {string} name @param {string} path */
export async function refuseTaken(name, path) {
  const response = await request(path).catch(() => null);
  response?.body?.cancel();
  if (response) throw new Error(`${name} exists already; choose another name`);
}

/** @param {Response} response */
export async function* chunks(response) {
  const reader = response.body?.getReader();
  for (let part; reader && !(part = await reader.read()).done;) yield part.value;
}

/** @param {Response} response */
export async function* jsonLines(response) {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const chunk of chunks(response)) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) if (line.trim()) yield JSON.parse(line);
  }
}

/**
 * PUT with progress, which fetch() does not report.
 * @param {string} path @param {File} file @param {Progress} progress @param {Values} [headers]
 * @returns {Promise<void>}
 */
export const upload = (path, file, progress, headers = {}) => new Promise((resolve, reject) => {
  const xhr = new XMLHttpRequest();
  xhr.open('PUT', path);
  xhr.responseType = 'json';
  for (const [name, value] of Object.entries({ ...headers, 'X-Auth-Token': credential() }))
    xhr.setRequestHeader(name, value);
  xhr.upload.onprogress = (e) => progress(`${file.name}: ${Math.floor(100 * e.loaded / e.total)}%`);
  xhr.onloadend = () => xhr.status && xhr.status < 300 ? resolve()
    : reject(new ApiError(xhr.status, xhr.response?.message ?? 'the upload broke off'));
  xhr.send(file);
});

/** Saves a file. Its type keeps the browser from rendering it.
 * @param {string} name @param {BlobPart} content */
export function download(name, content) {
  const href = URL.createObjectURL(new Blob([content], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** The subprotocols are the only header of a WebSocket that a page can set. @param {string} path */
export const socket = (path) =>
  new WebSocket(`wss://${location.host}${path}`, ['triton', `token.${credential()}`]);

/** @param {string} link the end of a login link: its secret, and perhaps ~LOGIN to act as */
export async function signIn(link) {
  const [secret, login = ''] = link.split('~');
  sessionStorage.setItem('token', (await post(SESSION, { secret })).token);
  sessionStorage.setItem('act-as', login);
}

/** Loads the portal anew, so that nothing of the other account stays on it.
 * @param {string} login empty: the operator's own account again */
export function actAs(login) {
  sessionStorage.setItem('act-as', login);
  history.replaceState(null, '', login ? location.pathname : '#/accounts');
  location.reload();
}

// The tabs of one origin pass a token to each other, so that a link can open in a new one.
const tabs = new BroadcastChannel('session');
const OFFERS_MS = 100;
let lastUsed = Date.now();
for (const type of ['pointerdown', 'keydown'])
  addEventListener(type, () => { lastUsed = Date.now(); }, true);

/** An empty token, unlike none, keeps the tab from borrowing another. */
function forgetSession() {
  sessionStorage.setItem('token', '');
  location.replace(location.pathname);
}

tabs.addEventListener('message', ({ data }) => {
  if (data.wanted && hasToken()) tabs.postMessage({ offer: token(), login: actingAs(), lastUsed });
  if (data.ended && data.ended === token()) forgetSession();
});

/** Takes the session of the tab that was used last. Never resolves if there is none.
 * @returns {Promise<void>} */
export const borrowSession = () => new Promise((resolve) => {
  let best = { offer: '', login: '', lastUsed: 0 };
  const asking = new AbortController();
  tabs.addEventListener('message', ({ data }) => {
    if (!data.offer) return;
    if (data.lastUsed > best.lastUsed) best = data;
    setTimeout(() => {
      asking.abort();
      if (isNewTab()) {
        sessionStorage.setItem('token', best.offer);
        sessionStorage.setItem('act-as', best.login ?? '');
      }
      resolve();
    }, OFFERS_MS);
  }, { signal: asking.signal });
  tabs.postMessage({ wanted: true });
  setTimeout(() => asking.abort(), 10_000); // later offers are for other tabs
});

/** The tabs forget the token even if the data center cannot revoke it now. */
export async function signOut() {
  sessionStorage.removeItem('act-as');
  await remove(SESSION).catch(() => {});
  tabs.postMessage({ ended: token() });
  forgetSession();
}
