// A table that filters, sorts and selects among all rows, and renders one page of them.
import { h, html, useState } from './lib.js';
import { number } from './text.js';
import { button, filterBox, loaded, muted, withValue } from './ui.js';

const PAGE = 50;
const collator = new Intl.Collator('en', { numeric: true });

/**
 * @template T
 * @typedef {[title: string, value: (row: T) => string | number | undefined,
 *   show?: (row: T) => View]} Column
 * `value` is sorted and searched. A title that begins with > is aligned right.
 */

/**
 * @template T
 * @typedef {object} Props
 * @property {T[]} rows
 * @property {Column<T>[]} columns
 * @property {View} [empty]
 * @property {(row: T) => View} [actions]
 * @property {{id: (row: T) => string, actions: (rows: T[]) => View}} [select]
 */

/** @template T @param {Props<T>} props @param {string} filter */
function matching({ rows, columns }, filter) {
  const terms = filter.toLowerCase().match(/\S+/g);
  return !terms ? rows : rows.filter((row) => {
    const text = columns.map(([, value]) => value(row)).filter((v) => typeof v === 'string')
      .join(' ').toLowerCase();
    return terms.every((term) => text.includes(term));
  });
}

/** @template T @param {T[]} rows @param {Column<T> | undefined} column @param {number} sign */
const sorted = (rows, column, sign) => !column ? rows : [...rows].sort((a, b) => {
  const x = column[1](a) ?? '', y = column[1](b) ?? '';
  return sign * (typeof x === 'number' ? x - Number(y) : collator.compare(x, String(y)));
});

/** @param {string} title */
const align = (title) => title[0] === '>' ? 'right' : '';

/** @template T @param {T} row @param {Column<T>} column */
function cell(row, [title, value, show = value]) {
  const content = show(row);
  return html`
    <td class="${align(title)} ${content ? '' : 'blank'}" data-title=${title.replace('>', '')}>
      <div>${content || muted('–')}</div>
    </td>`;
}

/** @template T @param {Props<T>} props */
function Table(props) {
  const { columns, actions, select } = props;
  const [filter, setFilter] = useState('');
  // The browser's history keeps these, so that Back finds the table as it was.
  const name = columns.map(([title]) => title).join();
  const [order, setView] = useState(/** @type {{column: number, sign: number, page: number}} */ (
    history.state?.[name] ?? { column: -1, sign: 1, page: 0 }));
  /** @param {typeof order} view */
  function keep(view) {
    history.replaceState({ ...history.state, [name]: view }, '');
    setView(view);
  }
  const setPage = (/** @type {number} */ page) => page === order.page || keep({ ...order, page });
  /** Numbers begin with the largest. @param {number} column */
  const sortBy = (column) => keep({ column, page: 0,
    sign: order.column === column ? -order.sign : align(columns[column]?.[0] ?? '') ? -1 : 1 });
  const [ids, setIds] = useState(new Set());
  if (!props.rows.length) return props.empty;

  const rows = sorted(matching(props, filter), columns[order.column], order.sign);
  const lastPage = Math.max(0, Math.ceil(rows.length / PAGE) - 1);
  const page = Math.min(order.page, lastPage);
  const shown = rows.slice(page * PAGE, (page + 1) * PAGE);
  const selected = rows.filter((row) => ids.has(select?.id(row)));

  /** @param {T[]} some @param {string} label */
  function checkbox(some, label) {
    const checked = some.length > 0 && some.every((row) => ids.has(select?.id(row)));
    function toggle() {
      for (const row of some) ids[checked ? 'delete' : 'add'](select?.id(row));
      setIds(new Set(ids));
    }
    return select && html`<td class="select">
      <input type="checkbox" aria-label=${label} checked=${checked} onChange=${toggle} /></td>`;
  }

  const titles = columns.map(([title], column) => {
    const sign = order.column === column ? order.sign : 0;
    return html`
      <th class=${align(title)} aria-sort=${['descending', null, 'ascending'][sign + 1]}>
        ${button(title.replace('>', ''), () => sortBy(column))}
      </th>`;
  });
  return html`
    ${(select || filter || props.rows.length > 10) && html`
      <div class="toolbar">
        ${filterBox(filter, (text) => { setFilter(text); setPage(0); })}
        <select class="sort" aria-label="Sort by" value=${order.column}
          onChange=${withValue((column) => sortBy(Number(column)))}>
          <option value="-1">Sort by…</option>
          ${columns.map(([title], i) => html`<option value=${i}>${title.replace('>', '')}</option>`)}
        </select>
        <div class="actions">
          ${selected.length > 0 &&
            [muted(`${selected.length} selected`), select?.actions(selected)]}
        </div>
      </div>`}
    <div class="scroll"><table>
      <thead><tr>${checkbox(shown, 'Select this page')}
        ${titles}${actions && html`<td />`}</tr></thead>
      <tbody>${shown.map((row) => html`
        <tr key=${select?.id(row)}>
          ${checkbox([row], `Select ${columns[0][1](row)}`)}
          ${columns.map((column) => cell(row, column))}
          ${actions && html`<td class="buttons"><div class="actions">${actions(row)}</div></td>`}
        </tr>`)}
      </tbody>
    </table></div>
    ${!rows.length && html`<p class="empty muted">Nothing matches “${filter}”.</p>`}
    ${lastPage > 0 && html`
      <footer class="toolbar">
        ${muted(`${page * PAGE + 1}–${page * PAGE + shown.length} of ${number(rows.length)}`)}
        <div class="actions">
          <button disabled=${page === 0} onClick=${() => setPage(page - 1)}>Previous</button>
          <button disabled=${page === lastPage} onClick=${() => setPage(page + 1)}>Next</button>
        </div>
      </footer>`}`;
}

/** @template T @param {Props<T>} props */
export const table = (props) => h(/** @type {(props: Props<T>) => View} */ (Table), props);

/** @template T @param {Load<T[]>} load @param {Omit<Props<T>, 'rows'>} props */
export const loadedTable = (load, props) => loaded(load, (rows) => table({ ...props, rows }));
