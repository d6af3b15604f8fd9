// Components shared by several pages.

import {html, nothing, render, svg} from './lib/lit-html/lit-html.js';
import {repeat} from './lib/lit-html/directives/repeat.js';
import {ref} from './lib/lit-html/directives/ref.js';
import {age, count, moment, rate} from './format.js';

/** Builds a page's path from names. The names . and .. are escaped, because browsers remove them. */
export const path = (...names) => names.map(name => /^\.\.?$/.test(name) ? `~${name}` : encodeURIComponent(name)).join('/');

/** Decodes a path segment into a name. */
export const nameIn = part => decodeURIComponent(part).replace(/^~/, '');

/** Node display names, by address. */
export const names = {};

/** A node's name, or its address if it has no name. */
export const nodeName = address => names[address] ?? address;

/** A node's name as a link, and its address on hover. */
export const nodeLink = address => html`<a href=${`nodes/${path(address)}`} title=${address}>${nodeName(address)}</a>`;

/** Replaces node addresses in a string with node names. */
export const named = text => text.replace(/[^\s(]+:\d+/g, nodeName);

/** The other properties that a client has reported. */
export const traits = client => [
  client.user_agent,
  client.hostname !== client.client_id && client.hostname,
  client.tls && 'TLS',
  client.snappy && 'Snappy',
  client.deflate && 'Deflate',
  client.sample_rate > 0 && `samples ${client.sample_rate}%`
].filter(Boolean).join(', ');

/** The name of a row's topic or channel, as a link. */
export const linked = row => html`<a href=${`topics/${row.channel ? path(row.topic, row.channel) : path(row.topic)}`}>${row.channel || row.topic}</a>${
  row.paused ? html`<span class="mark">paused</span>` : nothing}${orderMark(row)}`;

/** Properties of the cluster that affect several pages. */
export const cluster = {hasIndependentNodes: false};

const orderText = row => row.order_by ? `ordered by ${row.order_by}` : row.ordered ? 'ordered' : '';

/**
 * The badges of an ordered topic or channel.
 *
 * @param byNode each node's part of it, to show differences between independent nodes
 */
export function orderMark(row, byNode = {}) {
  const text = orderText(row);
  if (!text) return nothing;
  const same = Object.keys(byNode).filter(node => orderText(byNode[node]) === text);
  const only = same.length < Object.keys(byNode).length ? ` only on ${same.map(nodeName).join(', ')}` : '';
  const isPerNode = cluster.hasIndependentNodes;
  return html`<span class="mark ${only ? '' : 'soft'}" title=${isPerNode ? 'Messages that are published to different nodes are not ordered relative to each other.' : nothing}>${
    text}${only || (isPerNode ? ' per node' : '')}</span>${
    row.blocked_keys ? html`<span class="mark urgent">${count(row.blocked_keys)} blocked</span>` : nothing}${
    row.limit_reached ? html`<span class="mark urgent">limit reached</span>` : nothing}`;
}

/**
 * The paused badge of a topic or channel, and the pause buttons. Independent nodes can differ, because
 * a node may have missed the request or created the topic later.
 *
 * @param byNode each node's part of the topic or channel
 * @param act calls the endpoint with the given name
 */
export function pausing(byNode, act) {
  const paused = Object.entries(byNode).filter(([, part]) => part.paused).map(([node]) => nodeName(node));
  const isAll = paused.length > 0 && paused.length === Object.keys(byNode).length;
  return {
    mark: paused.length ? html`<span class="mark">paused${isAll ? '' : ` only on ${paused.join(', ')}`}</span>` : nothing,
    buttons: html`<button class="do" @click=${() => act(isAll ? 'unpause' : 'pause')}>${isAll ? 'Unpause' : 'Pause'}</button>
      ${paused.length && !isAll ? html`<button class="do" @click=${() => act('unpause')}>Unpause</button>` : nothing}`
  };
}

/** A row's consumer count, highlighted if messages are waiting and there is no consumer. */
export const consumers = row => html`<td class="n ${row.consumers || !row.waiting ? '' : 'notice'}">${count(row.consumers)}</td>`;

/** Builds a query string, omitting empty values. An array repeats its parameter, even for an empty element. */
export function query(parameters) {
  const given = Object.entries(parameters).filter(([, value]) => value !== undefined && value !== '');
  return new URLSearchParams(given.flatMap(([name, value]) => [value].flat().map(each => [name, each]))).toString();
}

/** The publish parameters for a list of header names and values. */
export const headerParameters = headers => Object.fromEntries(headers.map(([name, value]) => [`header.${name}`, [value]]));

/** A time in the user's time zone, with the exact value on hover; a dash if there is none. */
export function time(value) {
  const date = new Date(value);
  if (isNaN(date)) return '–';
  return html`<time datetime=${date.toISOString()} title=${String(value)}>${moment(date)}</time>`;
}

/** An input that validates a topic or channel name. */
export const nameInput = field => html`<input name=${field} required pattern="[.a-zA-Z0-9_\\-]+(#ephemeral)?" maxlength="64"
  title="Letters, digits, dots, hyphens and underscores; add #ephemeral to store messages in memory only." autofocus>`;

/** A name and value in a description list. */
export const entry = (name, value) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`;

/** Sends a request and returns its JSON; an error response is thrown as an Error with its message. */
export async function call(target, options = {}) {
  const answer = await fetch(target, options).catch(() => { throw new Error('This node is not responding.'); });
  const text = await answer.text();
  let json;
  try {
    json = text ? JSON.parse(text) : {};
  } catch {
    json = {message: /^\s*</.test(text) ? '' : text}; // a proxy may respond with an HTML page
  }
  if (!answer.ok) {
    throw Object.assign(new Error(json.message || `status ${answer.status}`), {status: answer.status, code: json.code});
  }
  return json;
}

/**
 * The last result of a query that reads stored messages. Reading can be expensive, so it is not part of the
 * page's stream: it is repeated at most every 2 s, and takes at most a twentieth of the time.
 *
 * @param key identifies the query; a result for another key is discarded
 * @return {value} or {failure}, or neither before the first response
 */
export function polled(page, name, key, read) {
  const all = page.state.polled ??= {};
  const poll = all[name]?.key === key ? all[name] : all[name] = {key, dueAt: 0, turn: 0};
  if (Date.now() >= poll.dueAt) {
    const start = Date.now();
    const turn = ++poll.turn;
    poll.dueAt = Infinity;
    read().then(value => ({value, failure: undefined}), failure => ({failure})).then(result => {
      if (turn !== poll.turn) return;
      Object.assign(poll, result, {dueAt: Date.now() + Math.max(1500, 20 * (Date.now() - start))});
      page.update();
    });
  }
  return poll;
}

/** Repeats the page's polled queries immediately, after a change. */
export function pollAgain(page) {
  Object.values(page.state.polled ?? {}).forEach(poll => { poll.dueAt = 0; });
  page.update();
}

/** The nodes that are missing from a result about a channel, except those that do not have the channel. */
export const unanswered = result => missed(result?.problems.filter(problem => problem.code !== 'CHANNEL_NOT_FOUND'));

/** Confirmation dialogs for irreversible changes, by endpoint. Pages with more context show their own. */
const CONFIRMATIONS = {
  'channel/cancel': ({channel, id}) => ({
    title: 'Cancel a deferred message', text: `Message ${id} will not be delivered to ${channel}.`, action: 'Cancel the message'
  }),
  'channel/unblock': ({channel, id, action}) => action === 'skip' && {
    title: id ? 'Skip a blocked message' : 'Skip all blocked messages',
    text: id ? `Message ${id} will be dead-lettered, and ${channel} will deliver the messages behind it.`
      : `They will be dead-lettered, and ${channel} will deliver the messages behind them.`,
    action: 'Skip'
  },
  'topic/delete': ({topic, name_only}) => name_only && {
    title: `Delete topic ${topic}`, text: 'No known node has it, so only its name is removed.', action: 'Delete'
  },
  'topic/tombstone': ({topic, node}) => ({
    title: `Hide ${topic} on ${nodeName(node)}`,
    text: `Lookups for ${topic} will temporarily omit ${nodeName(node)}, so messages there may wait longer. Connected consumers stay connected.`,
    action: 'Tombstone'
  })
};

/** Applies a change on all affected nodes through the given endpoint, after confirmation if it needs one. */
export async function change(endpoint, parameters, options) {
  const confirmation = CONFIRMATIONS[endpoint]?.(parameters);
  if (confirmation) await confirmed(confirmation);
  const send = more => call(`do/${endpoint}?${query({...parameters, ...more})}`, {method: 'POST', ...options});
  return send().catch(async rejection => {
    if (rejection.code !== 'CONFIRMATION_REQUIRED') throw rejection;
    await confirmed({
      title: 'Discard unfinished messages',
      text: asSentence(rejection.message.replace(/; nothing was changed.*/, '')),
      action: 'Discard',
      dangerous: parameters.channel ?? parameters.topic
    });
    return send({confirm: true});
  });
}

async function confirmed(dialog) {
  if (!await ask(dialog)) throw Object.assign(new Error('No changes were made.'), {isCanceled: true});
}

/** Graphs show at least this many intervals, so that their time axis has labels. */
const INTERVALS_MIN = 12;

/** The index of the first interval to draw. It skips the time before a young node had any data. */
function firstShown(...series) {
  const length = Math.max(0, ...series.map(values => values.length));
  const firstKnown = Math.min(length, ...series.map(values => values.findIndex(value => value !== null)).filter(i => i >= 0));
  return Math.max(0, Math.min(firstKnown, length - INTERVALS_MIN));
}

/** A sparkline that fills the cell's height. */
export function spark(all) {
  if (!all || all.length < 2) return nothing;
  const values = all.slice(firstShown(all));
  const top = Math.max(...values, 1e-9);
  const step = 90 / (values.length - 1);
  const points = values.map((v, i) => v === null ? '' // a gap
    : `${(values[i - 1] ?? null) === null ? 'M' : 'L'}${(i * step).toFixed(1)},${(17 - 15 * v / top).toFixed(1)}`);
  return svg`<svg class="spark" viewBox="0 0 90 18" aria-hidden="true"><path d=${points.join('')}/></svg>`;
}

const SPANS = {hour: 'hour', day: 'day', weeks: 'two weeks'};

/** The graph time range from the page URL, with links to the other ranges. */
export function spans() {
  const query = new URLSearchParams(location.search);
  const chosen = SPANS[query.get('span')] ? query.get('span') : 'hour';
  return html`<span class="spans">Last ${Object.entries(SPANS).map(([span, name], i) => {
    query.set('span', span);
    return html`${i ? ' · ' : ''}<a href=${`${location.pathname}?${query}`} aria-current=${span === chosen ? 'true' : nothing}>${name}</a>`;
  })}</span>`;
}

const drawn = new WeakMap();
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () =>
  document.querySelectorAll('.chart').forEach(element => drawn.get(element)?.redraw()));

/**
 * A time series chart, with gaps where there is no data.
 *
 * @param lines arrays of values, each with the CSS variable for its color and a value formatter
 * @param onPick called with a time in Unix seconds when the user clicks the chart
 */
export function chart(history, lines, format, onPick) {
  const length = Math.max(0, ...lines.map(line => line.values.length));
  const first = history.end - (length - 1) * history.interval_seconds;
  const times = Array.from({length}, (_, i) => first + i * history.interval_seconds);
  const from = firstShown(...lines.map(line => line.values));
  const data = [times, ...lines.map(line => line.values)].map(values => values.slice(from));
  return html`<div class="chart" ${ref(element => element && draw(element, data, lines, format, onPick))}></div>`;
}

/** Allowed steps between axis labels; none is finer than a label's precision. */
const DAY = 86400;
const TIMES = [60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 43200, DAY, 2 * DAY, 7 * DAY];
const WHOLE = Array.from({length: 12}, (_, i) => [1, 2, 5].map(n => n * 10 ** i)).flat();

/** Isolated values between two gaps, which a line would not show. */
const alone = (plot, series) => plot.data[series].flatMap((value, i, all) =>
  value !== null && (all[i - 1] ?? null) === null && (all[i + 1] ?? null) === null ? [i] : []);

function draw(element, data, lines, format, onPick) {
  const known = drawn.get(element);
  if (known) {
    known.setData(data);
    known.onPick = onPick; // another page may have taken over the element
    return;
  }
  const color = name => () => getComputedStyle(document.documentElement).getPropertyValue(name); // changes in dark mode
  const axis = {stroke: color('--soft'), grid: {stroke: color('--line'), width: 1}, ticks: {show: false}};
  const plot = new uPlot(
    {
      width: element.clientWidth || 300,
      height: element.clientHeight || 170,
      cursor: {y: false, drag: {x: false, y: false}},
      hooks: {setCursor: [({data: [times, ...values], cursor: {idx}}) => {
        element.closest('figure').querySelector('.at').textContent = times[idx] === undefined ? ''
          : `${moment(new Date(times[idx] * 1000))}: ${values.map((line, i) => line[idx] === null ? '–' : lines[i].format(line[idx])).join(', ')}`;
      }]},
      legend: {show: false},
      scales: {y: {range: (_, low, high) => [0, Math.max(high * 1.1, 1)]}},
      axes: [
        {...axis, size: 30, incrs: TIMES, values: (_, ticks, axis, space, step) => ticks.map(t => step < DAY
          ? new Date(t * 1000).toLocaleTimeString([], {hour: '2-digit', minute: '2-digit', hour12: false})
          : new Date(t * 1000).toLocaleDateString([], {day: 'numeric', month: 'short'}))},
        {...axis, incrs: WHOLE, size: 62, values: (_, ticks) => ticks.map(format)}
      ],
      series: [{}, ...lines.map((line, i) => ({
        stroke: color(line.color),
        width: lines[i + 1] ? 4 : 1.5, // stays visible behind the next line where they overlap
        points: {size: 3, filter: alone}
      }))]
    },
    data,
    element);
  drawn.set(element, plot);
  new ResizeObserver(() => plot.setSize({width: element.clientWidth, height: element.clientHeight})).observe(element);
  plot.onPick = onPick;
  plot.over.addEventListener('click', () => plot.onPick?.(plot.posToVal(plot.cursor.left, 'x')));
}

/** Whether a topic or channel exists only on nsqds. */
export const isNsqdOnly = answer => Object.keys(answer.parts).every(node => answer.nsqds.includes(node));

/** The distinct warnings in the result of a change. */
export const warningsOf = outcome => [...new Set(Object.values(outcome?.answers ?? {}).flatMap(answer => answer?.warnings ?? []))];

/** Turns a node's lowercase text into a sentence. */
export const asSentence = text => `${text[0].toUpperCase()}${text.slice(1)}.`;

const UNDO_UNKNOWN = 'Whether this can be undone is unknown.';

/** Joins what the nodes say about undoing a discard. */
export function undoText(byNode) {
  const texts = Object.entries(byNode).filter(([, answer]) => answer.undo);
  return texts.map(([node, {undo}]) => asSentence(texts.length > 1 ? `on ${nodeName(node)}, ${undo}` : undo)).join(' ') || UNDO_UNKNOWN;
}

/** Explains whether, for how long and how an action, 'empty' or 'delete', can be undone. */
export async function undoNote(answer, names, action) {
  if (isNsqdOnly(answer)) return 'This cannot be undone, because nsqd retains no messages.';
  const {nodes = {}, problems} = await call(`view/undo?${query({...names, action})}`).catch(() => ({}));
  return [undoText(nodes),
    unanswered({problems: problems ?? []}) ? 'For the nodes that did not respond, this is unknown.' : '',
    answer.nsqds.length ? `It cannot be undone on ${answer.nsqds.join(', ')}.` : ''].filter(Boolean).join(' ');
}

/** Shown to a user with the monitor role in place of anything that is derived from messages. */
export const needsRead = page => page.me.guest
  ? html`<p class="soft">This can show the contents of messages, so it needs the admin token${page.me.token_file
    ? html`. <button class="do" @click=${page.login}>Log in</button>` : ' and the console of a node.'}</p>`
  : html`<p class="soft">This needs the read role, because it can show the contents of messages.</p>`;

/** Shown in place of features that nsqd lacks. */
export const NSQD_ONLY = html`<p class="soft">This topic exists only on nsqd, which provides neither message browsing nor graphs.</p>`;

/** The two charts of a topic, a channel or a cluster. */
export function charts(history, names, formats, onPick) {
  const series = history.series[0] || {published: [], finished: [], unfinished: []};
  if (!series.published.some(value => value !== null)) {
    return html`<p class="soft">${spans()} Graphs appear after ${{day: 'a minute', weeks: 'ten minutes'}[new URLSearchParams(location.search).get('span')] ?? '10 seconds'}.</p>`;
  }
  return html`<p class="soft">${spans()}</p><div class="charts">
    <figure>
      <figcaption>Messages per second:
        <span class="key in"></span>${names[0]} <span class="key out"></span>${names[1]} <span class="at"></span></figcaption>
      ${chart(history, [{values: series.published, color: '--in', format: rate}, {values: series.finished, color: '--out', format: rate}], formats.count, onPick)}
    </figure>
    <figure>
      <figcaption>Unfinished messages <span class="at"></span></figcaption>
      ${chart(history, [{values: series.unfinished, color: '--soft', format: count}], formats.count, onPick)}
    </figure>
  </div>`;
}

/** A sortable column header; numbers sort in descending order first. */
export function sorter(page, key, label, options = {}) {
  const {sort, descending} = page.sorting;
  const isOn = sort === key;
  const down = isOn ? !descending : !options.text;
  return html`<th class="${options.text ? '' : 'n'} ${options.wide ? 'wide' : ''}"
      aria-sort=${isOn ? (descending ? 'descending' : 'ascending') : 'none'}>
    <button @click=${() => page.go({sort: key, descending: down, offset: ''})}>${label}${isOn ? (descending ? ' ↓' : ' ↑') : ''}</button>
  </th>`;
}

/** A topic's or channel's counters on each node. */
export const parts = (byNode, [incoming, rateOf]) => html`<div class="scroll"><table>
  <thead><tr><th>Node</th><th class="n">${incoming}</th><th class="n">Finished</th><th class="n">Waiting</th>
    <th class="n wide">In flight</th><th class="n wide">Deferred</th><th class="n wide">Oldest</th><th class="n">Consumers</th></tr></thead>
  <tbody>${Object.entries(byNode).map(([node, part]) => html`<tr>
    <td class="name">${nodeLink(node)}${part.paused ? html`<span class="mark">paused</span>` : nothing}${orderMark(part)}</td>
    <td class="n">${rateOf(part)}</td>
    <td class="n">${rate(part.finished_per_second)}</td>
    <td class="n">${count(part.waiting)}</td>
    <td class="n wide">${count(part.in_flight)}</td>
    <td class="n wide">${count(part.deferred)}</td>
    <td class="n wide">${age(part.oldest_at)}</td>
    ${consumers(part)}</tr>`)}</tbody></table></div>`;

/** An input that filters a list by text. */
export function filter(page) {
  const type = event => {
    const text = event.target.value;
    page.state.filter = text;
    clearTimeout(page.state.timer);
    page.state.timer = setTimeout(() => page.go({filter: text, offset: ''}), 120);
  };
  return html`<input type="search" placeholder="Filter" aria-label="Filter" .value=${page.state.filter ?? page.query.filter ?? ''} @input=${type}>`;
}

/** Pagination controls for a long list. */
export function pager(page, total, shown, limit = 50) {
  const offset = Number(page.query.offset || 0);
  if (total <= limit && !offset) return nothing;
  return html`<div class="pages">
    <button class="do" ?disabled=${!offset} @click=${() => page.go({offset: Math.max(0, offset - limit) || ''})}>Previous</button>
    <span>${total ? offset + 1 : 0} to ${offset + shown} of ${total.toLocaleString('en')}</span>
    <button class="do" ?disabled=${offset + shown >= total} @click=${() => page.go({offset: offset + limit})}>Next</button>
  </div>`;
}

/** Node failures, on one line. Nodes with the same failure share an entry. */
export const missed = (list = []) => [...new Set(list.map(each => each.message))]
  .map(message => `${list.filter(each => each.message === message).map(each => nodeName(each.node)).join(', ')}: ${message}`).join('; ');

/** Shows node failures on a page, so that partial data is not mistaken for complete data. */
export const problems = list =>
  list?.length ? html`<div class="broken" role="status">Incomplete: ${missed(list)}</div>` : nothing;

/**
 * Shows a dialog. Resolves to the form's values, or to null if it is dismissed.
 *
 * @param first the label of an alternative action; choosing it sets the value `first` to 'true'
 * @param dangerous the name that the user must type to confirm
 */
export function ask({title, text, fields = nothing, action, first, dangerous}) {
  return new Promise(resolve => {
    const dialog = document.createElement('dialog');
    const end = values => {
      dialog.close();
      dialog.remove();
      resolve(values);
    };
    const check = event => {
      if (dangerous) {
        dialog.querySelector('button.go').disabled = event.target.form.elements.typed.value !== dangerous;
      }
    };
    const submit = event => {
      event.preventDefault();
      end(Object.fromEntries(new FormData(event.target, event.submitter)));
    };
    render(html`<form @submit=${submit} @input=${check}>
      <h1>${title}</h1>
      ${text ? html`<p>${text}</p>` : nothing}
      ${fields}
      ${dangerous ? html`<label>Type <b>${dangerous}</b> to confirm<br><input name="typed" autocomplete="off" autofocus></label>` : nothing}
      <div class="actions">
        <button class="do" type="button" @click=${() => end(null)}>Cancel</button>
        ${first ? html`<button class="do" name="first" value="true">${first}</button>` : nothing}
        <button class="do go ${dangerous ? 'danger' : 'main'}" ?disabled=${Boolean(dangerous)}>${action}</button>
      </div>
    </form>`, dialog);
    dialog.addEventListener('cancel', () => end(null));
    document.body.append(dialog);
    dialog.showModal();
  });
}

/** Renders a message body as indented JSON, text or hex. */
export function body(message) {
  if (message.body_encoding === 'base64') {
    return html`<pre class="body hex">${hex(atob(message.body))}</pre>`;
  }
  return html`<pre class="body">${highlighted(pretty(message.body), message.match)}</pre>`;
}

/** Marks a match wherever it occurs. All parts are rendered as text, never as markup. */
const highlighted = (text, match) => match
  ? text.split(match.text).map((part, i) => html`${i ? html`<mark>${match.text}</mark>` : nothing}${part}`) : text;

/** A match with its context. In a narrow cell, the context is cut on both sides. */
const excerpt = ({before, text, after}) =>
  html`<span class="excerpt"><span class="before"><span>${before}</span></span><mark>${text}</mark><span class="after">${after}</span></span>`;

const FILTERS = {contains: 'Text in the body', key: 'Key', header: 'Header', field: 'JSON field', value: 'Value'};
const HINTS = {header: 'Header, e.g. tenant=shop', field: 'JSON field, e.g. order.id'};

/** The message filter in the page's URL, as parameters for a search, peek, count or redrive. */
export function contentFilter({query: {contains, key, header, field, value}}) {
  return {contains, key, header, field, value: field ? [value ?? ''] : value};
}

/** The values of a form with filterInputs. */
export function filterValues(form) {
  const {text, ...others} = Object.fromEntries(new FormData(form));
  return {contains: text, ...others};
}

/** The inputs for a message filter. None is named "contains", which would hide that method of the form. */
export const filterInputs = page => Object.entries(FILTERS).map(([name, label]) => html`<input name=${name === 'contains' ? 'text' : name}
  type=${name === 'contains' ? 'search' : 'text'} .value=${page.query[name] ?? ''} placeholder=${HINTS[name] ?? label} aria-label=${label}
  pattern=${name === 'header' ? '[^=]+=.*' : nothing} title=${name === 'header' ? 'NAME=VALUE' : nothing}>`);

/** The form that filters a list of a channel's messages. */
export function filterForm(page) {
  const submit = event => {
    event.preventDefault();
    page.go({...filterValues(event.target), skip: ''});
  };
  return html`<form class="row filters" @submit=${submit}>${filterInputs(page)}<button class="do">Filter</button></form>`;
}

function pretty(text) {
  if (!/^\s*[[{]/.test(text)) return text;
  try {
    JSON.parse(text);
  } catch {
    return text;
  }
  return indent(text);
}

/** Indents valid JSON without losing precision in its numbers. */
function indent(json) {
  const tokens = json.match(/"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g);
  const out = [];
  let depth = 0;
  tokens.forEach((token, i) => {
    const opens = /^[{[]$/.test(token);
    const closes = /^[}\]]$/.test(token);
    const before = tokens[i - 1];
    if (closes) depth--;
    if (i > 0 && (before === ',' || (closes ? !/^[{[]$/.test(before) : /^[{[]$/.test(before)))) {
      out.push('\n', '  '.repeat(depth));
    }
    out.push(token === ':' ? ': ' : token);
    if (opens) depth++;
  });
  return out.join('');
}

function hex(binary) {
  const lines = [];
  for (let at = 0; at < binary.length; at += 16) {
    const piece = binary.slice(at, at + 16);
    const codes = [...piece].map(c => c.charCodeAt(0).toString(16).padStart(2, '0')).join(' ');
    lines.push(`${at.toString(16).padStart(6, '0')}  ${codes.padEnd(47)}  ${piece.replace(/[^ -~]/g, '.')}`);
  }
  return lines.join('\n');
}

/**
 * A table of messages, each of which expands in place.
 *
 * @param more additional actions for an expanded message
 * @param where the label and the cell of a column that shows where messages are now
 * @param onOpen called when a message is opened
 * @param before renders a control at the start of a row
 * @param link the target of a message's ID
 */
export function messages(page, topic, list, {more, where, onOpen, before, link = message => `messages/${path(topic, message.id)}`} = {}) {
  const open = page.state.open;
  const toggle = (event, id) => {
    const row = event.target.closest('tr');
    page.state.open = open === id ? '' : id;
    if (page.state.open) onOpen?.();
    page.update();
    row.querySelector('.close, .short')?.focus({preventScroll: true}); // the clicked element has been replaced
  };
  return html`<table class="messages ${before ? 'selectable' : ''}">
    <thead><tr><th>Published</th><th class="wide">Message</th><th class="n wide">Size</th>${where ? html`<th class="where">${where[0]}</th>` : nothing}<th>Body</th></tr></thead>
    <tbody>${repeat(list, keys(list), message => html`<tr>
      <td>${before?.(message)}${time(message.published_at)}</td>
      <td class="wide"><a href=${link(message)}>${message.id}</a></td>
      <td class="n wide">${message.size} B</td>
      ${where ? html`<td class="name">${where[1](message)}</td>` : nothing}
      <td>${open === message.id
        ? html`<div class="open">${body(message)}
            ${message.body_truncated ? html`<p class="soft">Truncated; the full body is ${message.size} bytes.</p>` : nothing}
            ${message.match && message.body_truncated ? html`<p>${excerpt(message.match)}</p>` : nothing}
            ${message.key || message.headers ? html`<dl class="facts">${message.key ? entry('Key', message.key) : nothing}
              ${Object.entries(message.headers ?? {}).map(([name, text]) => entry(name, text))}</dl>` : nothing}
            <p><a href=${`messages/${path(topic, message.id)}`}>Timeline</a> ${more ? more(message) : nothing}
              <button class="do close" @click=${event => toggle(event, message.id)}>Close</button></p></div>`
        : html`<a class="short" href="" role="button" @click=${event => { event.preventDefault(); toggle(event, message.id); }}>${preview(message)}</a>`}</td>
    </tr>`)}</tbody>
  </table>`;
}

/** Unique row keys; a message that was dead-lettered twice is listed twice. */
function keys(list) {
  const times = new Map();
  const all = list.map(({id}) => {
    times.set(id, (times.get(id) || 0) + 1);
    return `${id}/${times.get(id)}`;
  });
  return (_, i) => all[i];
}

function preview(message) {
  if (message.match) return excerpt(message.match);
  if (message.body_encoding === 'base64') return `${message.size} bytes of binary data`;
  return message.body.slice(0, 300) || '(empty)';
}
