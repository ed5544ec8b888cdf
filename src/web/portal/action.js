// Every change is an Action (types.d.ts), and so has a command line to show.
import { h, html, render, useLayoutEffect, useRef, useState } from './lib.js';
import { ONCE, refresh, useLoad } from './load.js';
import { ifAllowed } from './rights.js';
import { messageOf } from './text.js';
import { badge, button, command, iconButton, notice, withCommands } from './ui.js';

const TOAST_MS = 6000;
const toasts = Object.assign(document.createElement('div'), { id: 'toasts', role: 'status' });
document.body.append(toasts);

/** It is closed with the session at the latest. @param {HTMLElement} parent */
function layer(parent) {
  const element = parent.appendChild(document.createElement('div'));
  const closed = new AbortController();
  const { signal } = closed;
  function close() {
    closed.abort();
    render(null, element);
    element.remove();
  }
  addEventListener('sessionend', close, { signal });
  return { show: (/** @type {View} */ view) => render(view, element), close, signal };
}

/**
 * Follows work in a toast. A result stays until it is dismissed, and a failure also goes when its
 * page is left. Returns what shows the work's progress.
 * @param {string} title @param {string} line @param {Promise<unknown>} work
 * @param {Action['result']} [result] @returns {Progress}
 */
export function report(title, line, work, result) {
  const { show, close, signal } = layer(toasts);
  /** @param {string} state @param {View} body */
  const toast = (state, body) => signal.aborted || show(html`
    <div class="card">
      <header>${badge(state)}<h2>${title}</h2>${iconButton('close', 'Dismiss', close)}</header>
      ${body}
    </div>`);
  toast('working', line && command(line));
  work.then((answer) => {
    toast('done', result ? html`<div>${result(answer)}</div>` : line && command(line));
    if (!result) setTimeout(close, TOAST_MS);
  }, (error) => {
    toast('failed', html`<p>${withCommands(messageOf(error))}</p>`);
    const page = location.hash;
    addEventListener('hashchange', () => location.hash === page || close(), { signal });
  }).finally(refresh);
  return (text) => toast('working', html`<p>${text}</p>`);
}

/** @param {Field} field */
const optionsOf = (field) => field.options?.map((o) => typeof o === 'string' ? [o, o] : o) ?? [];

/** @param {Field} field @param {string} value @param {(value: string) => void} set */
function control(field, value, set) {
  const { name, type, required, placeholder } = field;
  /** @param {{target: HTMLInputElement}} event */
  const onInput = ({ target }) => set(type === 'file' ? target.files?.[0]?.name ?? ''
    : type === 'checkbox' && !target.checked ? '' : target.value);
  const common = { name, required, onInput, id: `field-${name}` };
  const text = { ...common, value, placeholder, spellcheck: false, autocapitalize: 'off' };
  const options = optionsOf(field).map(([id, label]) => h('option', { value: id }, label));
  switch (type) {
    case 'checkbox': return html`<input ...${common} type=${type} checked=${!!value} />`;
    case 'file': return html`<input ...${common} type=${type} />`;
    case 'lines': return html`<textarea ...${text} rows="3" />`;
    case 'select': return html`<select ...${common} value=${value}>${options}</select>`;
    default: return html`
      <input ...${text} type=${type} autocomplete="off" list="list-${name}" />
      <datalist id="list-${name}">${options}</datalist>`;
  }
}

/** @param {Field[]} fields @returns {Values} */
const defaults = (fields) => Object.fromEntries(fields.map((field) =>
  [field.name, field.value ?? (field.type === 'select' && optionsOf(field)[0]?.[0] || '')]));

/** @param {Action} action @param {Values} values */
function preview(action, values) {
  try {
    return action.command(values);
  } catch (error) {
    return `# ${messageOf(error)}`;
  }
}

/** @param {{action: Action, close: () => void}} props */
function Dialog({ action, close }) {
  const { title, fields = [] } = action;
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  const [typed, setTyped] = useState(defaults(fields));
  const [state, setState] = useState(
    /** @type {{progress?: string, error?: string, result?: View}} */ ({}));
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const values = Object.fromEntries(fields.map(({ name, type }) =>
    [name, type === 'lines' || type === 'password' ? typed[name] : typed[name].trim()]));
  const dismiss = () => dialog.current?.close();
  const [attempt, setAttempt] = useState(0);
  const plan = useLoad(async () => action.plan?.(values) ?? '',
    action.plan ? JSON.stringify([values, attempt]) : '', ONCE);
  const running = useRef(/** @type {{work: Promise<unknown>, show: Progress} | null} */ (null));
  const isReady = !state.progress && !(action.plan && !plan.data);
  // The button that had the focus is gone, or was disabled.
  useLayoutEffect(() => {
    if (state.result || state.error) dialog.current?.querySelector('footer')?.querySelector('button')?.focus();
  }, [state.result, state.error]);

  /** The work goes on in a toast. */
  function closed() {
    const run = running.current;
    if (run && !state.result) run.show = report(title, '', run.work, action.result);
    close();
  }

  /** @param {SubmitEvent & {target: HTMLFormElement}} event */
  async function submit(event) {
    event.preventDefault();
    if (running.current || !isReady) return;
    const file = /** @type {File} */ (new FormData(event.target).get('file'));
    const agreed = action.plan ? { ...values, plan: plan.data ?? '' } : values;
    setState({ progress: 'Working…' });
    const work = (async () => action.run(agreed, (text) => running.current?.show(text), file))();
    running.current = { work, show: (progress) => setState({ progress }) };
    const [outcome] = await Promise.allSettled([work]);
    if (!dialog.current?.open) return;
    if (outcome.status === 'rejected') {
      running.current = null;
      setState({ error: messageOf(outcome.reason) });
      setAttempt(attempt + 1);
    } else if (action.result) {
      setState({ result: action.result(outcome.value) });
    } else {
      dismiss();
    }
    refresh();
  }

  const inputs = fields.filter((field) => field.when?.(values) ?? true).map((field) => html`
    <div key=${field.name} class="field ${field.type ?? ''} ${field.half ? 'half' : ''}">
      <label for="field-${field.name}">${field.label}</label>
      ${control(field, typed[field.name],
        (value) => setTyped((old) => ({ ...old, [field.name]: value })))}
      ${field.help && html`<small class="muted">${field.help}</small>`}
    </div>`);
  return html`
    <dialog ref=${dialog} onClose=${closed} aria-label=${title}><form onSubmit=${submit}>
      <h2>${title}</h2>
      ${state.result ?? html`
        ${action.text && html`<p class="muted">${action.text}</p>`}
        ${action.warning && notice('warn', '', withCommands(action.warning))}
        ${inputs.length > 0 && html`<div class="fields">${inputs}</div>`}
        ${action.plan && (plan.error ? notice('bad', '', withCommands(plan.error.message)) : html`
          <pre class="output" tabindex="0">${plan.data ?? 'Making the plan…'}</pre>`)}
        ${command(preview(action, values))}`}
      ${state.error && notice('bad', '', withCommands(state.error))}
      <footer class="actions">
        <span class="muted" role="status">${state.progress}</span>
        ${button(state.progress || state.result ? 'Close' : 'Cancel', dismiss)}
        ${!state.result && html`
          <button class="primary ${action.danger ? 'danger' : ''}" disabled=${!isReady}>
            ${action.verb ?? title.split(' ')[0]}
          </button>`}
      </footer>
    </form></dialog>`;
}

/** @param {Action} action */
function open(action) {
  const { show, close } = layer(document.body);
  show(h(Dialog, { action, close }));
}

// The second click of a double click would hit whatever the first has put under the pointer.
addEventListener('click', (event) => {
  if (event.detail < 2 || !(event.target instanceof Element) ||
      !event.target.closest('dialog button, .actions button')) return;
  if (event.target.closest('footer.toolbar')) return;
  event.preventDefault();
  event.stopPropagation();
}, true);

/**
 * A button that opens an action's dialog.
 * @param {string} label
 * @param {Action | (() => Promise<Action>)} action a function, if its choices must be loaded
 * @param {'' | 'primary'} kind
 * @param {string} [needs] as in an Action, for such a function
 */
export function actionButton(label, action, kind = '', needs) {
  if (typeof action !== 'function')
    return ifAllowed(action.needs, button(label, () => open(action), action.danger ? 'danger' : kind));
  return ifAllowed(needs, button(label, () => action().then(
    (ready) => document.querySelector('dialog') ?? open(ready),
    (error) => report(label, '', Promise.reject(error))), kind));
}

/** @param {string} what @param {string} text @param {string} line @param {Action['run']} run
 * @param {string} [needs] */
export const deleteButton = (what, text, line, run, needs) => actionButton('Delete',
  { title: `Delete ${what}`, text, danger: true, needs, command: () => line, run });
