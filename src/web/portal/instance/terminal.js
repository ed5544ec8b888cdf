// A shell in a container, or the serial console of a virtual machine.
import { DOCKER, post, socket } from '../api.js';
import { h, html, useEffect, useRef, useState } from '../lib.js';
import { ifAllowed } from '../rights.js';
import { messageOf, sh } from '../text.js';
import { badge, button, card, command, empty, muted, notice } from '../ui.js';

// An exec outlives its connection. So the shell first reports its pid in a private escape sequence,
// and gets SIGHUP when the user leaves.
const PID_OSC = 7701;
const SHELL = ['sh', '-c',
  `printf '\\033]${PID_OSC};%s\\007' $$; command -v bash >/dev/null && exec bash; exec sh`];

/** @param {Container} c @param {number} pid */
async function hangUp(c, pid) {
  const Cmd = ['sh', '-c', `kill -HUP ${pid}`];
  const { Id } = await post(`${DOCKER}/containers/${c.Id}/exec`, { Cmd });
  await post(`${DOCKER}/exec/${Id}/start`, { Detach: true });
}

/** @param {Container} c */
const isVm = (c) => c.HostConfig.Runtime === 'vm';

/** @param {Container} c @param {{rows: number, cols: number}} size */
async function endpoints(c, { rows, cols }) {
  const path = `${DOCKER}/containers/${c.Id}`;
  if (isVm(c)) return { stream: `${path}/attach/ws?stream=1&stdin=1&stdout=1&stderr=1` };
  const { Id } = await post(`${path}/exec`, {
    Cmd: SHELL, Env: ['TERM=xterm-256color'], Tty: true, ConsoleSize: [rows, cols],
    AttachStdin: true, AttachStdout: true, AttachStderr: true,
  });
  return { stream: `${DOCKER}/exec/${Id}/start/ws`, resize: `${DOCKER}/exec/${Id}/resize` };
}

/** @param {HTMLElement} box @param {AbortSignal} signal disposes of it */
async function createTerminal(box, signal) {
  const [xterm, { FitAddon }] = await Promise.all([
    import('/--portal/lib/xterm.js'), import('/--portal/lib/xterm-fit.js')]);
  signal.throwIfAborted();
  const terminal = new xterm.Terminal({
    fontFamily: getComputedStyle(box).fontFamily, fontSize: 13, scrollback: 5000,
    theme: { background: '#0b1019', foreground: '#dbe2ee' },
  });
  const fit = new FitAddon();
  const observer = new ResizeObserver(() => fit.fit());
  terminal.loadAddon(fit);
  terminal.attachCustomKeyEventHandler((event) => !(event.shiftKey && event.key === 'Tab'));
  terminal.open(box);
  fit.fit();
  observer.observe(box);
  signal.addEventListener('abort', () => {
    observer.disconnect();
    terminal.dispose();
  });
  return terminal;
}

/**
 * @param {HTMLElement} box @param {Container} container @param {AbortSignal} signal
 * @param {(state: string) => void} setState
 */
async function connect(box, container, signal, setState) {
  const terminal = await createTerminal(box, signal);
  const { stream, resize } = await endpoints(container, terminal);
  signal.throwIfAborted();
  const ws = socket(stream);
  let pid = 0;
  terminal.parser.registerOscHandler(PID_OSC, (text) => {
    if (!isVm(container)) pid ||= Number(text);
    return true;
  });
  ws.binaryType = 'arraybuffer';
  ws.onmessage = ({ data }) => terminal.write(new Uint8Array(data));
  ws.onclose = () => setState('closed');
  ws.onopen = () => {
    if (isVm(container)) terminal.writeln('Press Enter for a prompt. The log has earlier output.');
    terminal.onData((data) => ws.readyState === ws.OPEN && ws.send(data));
    terminal.onResize(({ rows, cols }) =>
      resize && post(`${resize}?h=${rows}&w=${cols}`).catch(() => {})); // it may have exited
    terminal.focus();
    setState('connected');
  };
  signal.addEventListener('abort', () => {
    if (pid > 1 && ws.readyState === ws.OPEN) hangUp(container, pid).catch(() => {});
    ws.close();
  });
}

/** @param {{container: Container, reconnect: () => void}} props */
function Connection({ container, reconnect }) {
  const box = useRef(/** @type {HTMLElement | null} */ (null));
  const [state, setState] = useState('connecting');
  const [error, setError] = useState('');
  useEffect(() => {
    const abort = new AbortController();
    if (box.current)
      connect(box.current, container, abort.signal, setState).catch((why) => {
        setError(messageOf(why));
        setState('closed');
      });
    return () => abort.abort();
  }, []);
  return card(
    [isVm(container) ? 'Serial console' : 'Shell', badge(state)],
    [error && notice('bad', '', error), html`<div class="screen shell"><div ref=${box} /></div>`],
    state === 'closed' ? ifAllowed('execmachine', button('Reconnect', reconnect))
      : muted('Shift+Tab leaves the terminal'));
}

/** @param {Instance} instance */
export function Terminal({ machine: { name, state }, container }) {
  const [attempt, setAttempt] = useState(0);
  if (!container.State.Running || state === 'offline')
    return card('', empty('box', 'It is not running', 'A terminal needs a running instance.'));
  return [
    h(Connection, { key: attempt, container, reconnect: () => setAttempt(attempt + 1) }),
    command(isVm(container) ? sh`docker attach ${name}` : sh`docker exec -it ${name} sh`),
  ];
}
