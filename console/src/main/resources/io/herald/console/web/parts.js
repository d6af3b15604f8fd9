// Pieces that several pages use.

import {html, nothing, render, svg} from './lib/lit-html/lit-html.js';
import {repeat} from './lib/lit-html/directives/repeat.js';
import {ref} from './lib/lit-html/directives/ref.js';
import {age, count, moment, rate} from './format.js';

/** The path of a topic's, a channel's or another page. Browsers leave out the parts . and .. */
export const path = (...names) => names.map(name => /^\.\.?$/.test(name) ? `~${name}` : encodeURIComponent(name)).join('/');

/** The name in a part of such a path. */
export const nameIn = part => decodeURIComponent(part).replace(/^~/, '');

/** What people call nodes, by address. */
export const names = {};

/** A node's name, or its address if it has none of its own. */
export const nodeName = address => names[address] ?? address;

/** A node's name as a link, and its address on hover. */
export const nodeLink = address => html`<a href=${`nodes/${path(address)}`} title=${address}>${nodeName(address)}</a>`;

/** A text with the names of the nodes that it gives addresses of. */
export const named = text => text.replace(/[^\s(]+:\d+/g, nodeName);

/** The other properties that a client has reported. */
export const traits = client => [
  client.user_agent,
  client.hostname !== client.client_id && client.hostname,
  client.tls && 'TLS',
  client.snappy && 'Snappy',
  client.deflate && 'Deflate',
  client.sample_rate > 0 && `samples ${client.sample_rate} %`
].filter(Boolean).join(', ');

/** The name of a row's topic or channel, as a link. */
export const linked = row => html`<a href=${`topics/${row.channel ? path(row.topic, row.channel) : path(row.topic)}`}>${row.channel || row.topic}</a>${
  row.paused ? html`<span class="mark">paused</span>` : nothing}`;

/**
 * The mark of a paused topic or channel, and the buttons that change that. Nodes with their own disks may differ:
 * one that did not answer then, or has got the topic since.
 *
 * @param byNode what each node has of it
 * @param act calls an endpoint of this name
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

/** How many consumers a row has; it stands out if there is none for messages that wait. */
export const consumers = row => html`<td class="n ${row.consumers || !row.waiting ? '' : 'notice'}">${count(row.consumers)}</td>`;

/** A query string without what is empty. */
export function query(parameters) {
  const given = Object.entries(parameters).filter(([, value]) => value !== undefined && value !== '');
  return new URLSearchParams(given).toString();
}

/** A time in the reader's zone, with the exact one on hover; a dash if there is none. */
export function time(value) {
  const date = new Date(value);
  if (isNaN(date)) return '–';
  return html`<time datetime=${date.toISOString()} title=${String(value)}>${moment(date)}</time>`;
}

/** Says in a form what a name may be. */
export const nameInput = field => html`<input name=${field} required pattern="[.a-zA-Z0-9_\\-]+(#ephemeral)?" maxlength="64"
  title="Letters, digits, dots, hyphens and underscores; #ephemeral at the end keeps it in memory." autofocus>`;

/** A name and its value in a list of them. */
export const entry = (name, value) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`;

/** Sends a request and returns its JSON; a refusal is thrown as an Error with its message. */
export async function call(target, options = {}) {
  const answer = await fetch(target, options).catch(() => { throw new Error('This node does not answer.'); });
  const text = await answer.text();
  let json;
  try {
    json = text ? JSON.parse(text) : {};
  } catch {
    json = {message: /^\s*</.test(text) ? '' : text}; // a proxy in front answers with a page
  }
  if (!answer.ok) {
    throw Object.assign(new Error(json.message || `status ${answer.status}`), {status: answer.status});
  }
  return json;
}

/** What is asked before a change that cannot be taken back, by its endpoint. Pages ask themselves if they know more. */
const QUESTIONS = {
  'channel/cancel': ({channel, id}) => ({
    title: 'Cancel a deferred message', text: `Message ${id} will not be delivered to ${channel}.`, action: 'Cancel the message'
  }),
  'topic/delete': ({topic, name_only}) => name_only && {
    title: `Delete topic ${topic}`, text: 'No known node has it, so only its name is removed.', action: 'Delete'
  },
  'topic/tombstone': ({topic, node}) => ({
    title: `Hide ${topic} on ${nodeName(node)}`,
    text: `For a while, consumers that look up ${topic} are not sent to ${nodeName(node)}, so messages may wait longer there. Consumers that are connected stay.`,
    action: 'Tombstone'
  })
};

/** Makes a change by the endpoint of this name, on all nodes that it concerns; asks first if there is a question. */
export async function change(endpoint, parameters, options) {
  const question = QUESTIONS[endpoint]?.(parameters);
  if (question && !await ask(question)) {
    throw Object.assign(new Error('Nothing has changed.'), {isWanted: true});
  }
  return call(`do/${endpoint}?${query(parameters)}`, {method: 'POST', ...options});
}

/** A line of the last values, as high as the cell. */
export function spark(values) {
  if (!values || values.length < 2) return nothing;
  const top = Math.max(...values, 1e-9);
  const step = 90 / (values.length - 1);
  const points = values.map((v, i) => v === null ? '' // a gap
    : `${(values[i - 1] ?? null) === null ? 'M' : 'L'}${(i * step).toFixed(1)},${(17 - 15 * v / top).toFixed(1)}`);
  return svg`<svg class="spark" viewBox="0 0 90 18" aria-hidden="true"><path d=${points.join('')}/></svg>`;
}

const SPANS = {hour: 'hour', day: 'day', weeks: 'two weeks'};

/** How far back graphs go, by the URL of the page, with links to the other spans. */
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
 * A chart of the past, with a gap where nothing is known.
 *
 * @param lines arrays of values, each with the CSS variable of its colour, and how to say a value
 * @param onPick called with a time in Unix seconds when somebody clicks there
 */
export function chart(history, lines, format, onPick) {
  const length = Math.max(0, ...lines.map(line => line.values.length));
  const first = history.end - (length - 1) * history.interval_seconds;
  const times = Array.from({length}, (_, i) => first + i * history.interval_seconds);
  const data = [times, ...lines.map(line => line.values)];
  return html`<div class="chart" ${ref(element => element && draw(element, data, lines, format, onPick))}></div>`;
}

/** Steps between an axis's labels: none finer than what a label shows. */
const DAY = 86400;
const TIMES = [60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 43200, DAY, 2 * DAY, 7 * DAY];
const WHOLE = Array.from({length: 12}, (_, i) => [1, 2, 5].map(n => n * 10 ** i)).flat();

/** Values between two gaps, of which no line would be seen. */
const alone = (plot, series) => plot.data[series].flatMap((value, i, all) =>
  value !== null && (all[i - 1] ?? null) === null && (all[i + 1] ?? null) === null ? [i] : []);

function draw(element, data, lines, format, onPick) {
  const known = drawn.get(element);
  if (known) {
    known.setData(data);
    known.onPick = onPick; // another page may have taken over the element
    return;
  }
  const colour = name => () => getComputedStyle(document.documentElement).getPropertyValue(name); // it gets dark
  const axis = {stroke: colour('--soft'), grid: {stroke: colour('--line'), width: 1}, ticks: {show: false}};
  const plot = new uPlot(
    {
      width: element.clientWidth || 300,
      height: element.clientHeight || 170,
      cursor: {y: false, drag: {x: false, y: false}},
      hooks: {setCursor: [({data: [times, ...values], cursor: {idx}}) => {
        element.closest('figure').querySelector('.at').textContent = times[idx] === undefined ? ''
          : `${moment(new Date(times[idx] * 1000))}: ${values.map((line, i) => line[idx] === null ? '–' : lines[i].say(line[idx])).join(', ')}`;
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
        stroke: colour(line.colour),
        width: lines[i + 1] ? 4 : 1.5, // seen behind the next one, where both are the same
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

/** Whether a topic or channel is on nsqds only. */
export const isLegacy = answer => Object.keys(answer.parts).every(node => answer.nsqds.includes(node));

/** What becomes of messages that are dropped. */
export const comeBack = answer => isLegacy(answer) ? 'nsqds cannot bring them back.'
  : (answer.channel ?? answer.topic).topic.endsWith('#ephemeral') ? 'They cannot come back, because ephemeral topics have no history.'
  : `Replay can bring them back while they are stored${answer.nsqds.length ? `, but not those on ${answer.nsqds.join(', ')}` : ''}.`;

/** Instead of what nsqds do not have. */
export const LEGACY = html`<p class="soft">Only nsqds have this topic. They show no messages and keep no history.</p>`;

/** The two charts of a topic, a channel or a cluster. */
export function hour(history, names, formats, onPick) {
  const series = history.series[0] || {published: [], finished: [], unfinished: []};
  if (!series.published.some(value => value !== null)) {
    return html`<p class="soft">${spans()} Graphs begin after ${{day: 'a minute', weeks: 'ten minutes'}[new URLSearchParams(location.search).get('span')] ?? '10 seconds'}.</p>`;
  }
  return html`<p class="soft">${spans()}</p><div class="charts">
    <figure>
      <figcaption>Messages per second:
        <span class="key in"></span>${names[0]} <span class="key out"></span>${names[1]} <span class="at"></span></figcaption>
      ${chart(history, [{values: series.published, colour: '--in', say: rate}, {values: series.finished, colour: '--out', say: rate}], formats.count, onPick)}
    </figure>
    <figure>
      <figcaption>Unfinished messages <span class="at"></span></figcaption>
      ${chart(history, [{values: series.unfinished, colour: '--soft', say: count}], formats.count, onPick)}
    </figure>
  </div>`;
}

/** A column's head that sorts by it; numbers begin with the largest. */
export function sorter(page, key, label, options = {}) {
  const {sort, descending} = page.sorting;
  const isOn = sort === key;
  const down = isOn ? !descending : !options.text;
  return html`<th class="${options.text ? '' : 'n'} ${options.wide ? 'wide' : ''}"
      aria-sort=${isOn ? (descending ? 'descending' : 'ascending') : 'none'}>
    <button @click=${() => page.go({sort: key, descending: down, offset: ''})}>${label}${isOn ? (descending ? ' ↓' : ' ↑') : ''}</button>
  </th>`;
}

/** A topic or a channel as each node has it. */
export const parts = (byNode, [incoming, rateOf]) => html`<div class="scroll"><table>
  <thead><tr><th>Node</th><th class="n">${incoming}</th><th class="n">Finished</th><th class="n">Waiting</th>
    <th class="n wide">In flight</th><th class="n wide">Deferred</th><th class="n wide">Oldest</th><th class="n">Consumers</th></tr></thead>
  <tbody>${Object.entries(byNode).map(([node, part]) => html`<tr>
    <td class="name">${nodeLink(node)}${part.paused ? html`<span class="mark">paused</span>` : nothing}</td>
    <td class="n">${rateOf(part)}</td>
    <td class="n">${rate(part.finished_per_second)}</td>
    <td class="n">${count(part.waiting)}</td>
    <td class="n wide">${count(part.in_flight)}</td>
    <td class="n wide">${count(part.deferred)}</td>
    <td class="n wide">${age(part.oldest_at)}</td>
    ${consumers(part)}</tr>`)}</tbody></table></div>`;

/** A field that shortens a list to what has a text in it. */
export function filter(page) {
  const type = event => {
    const text = event.target.value;
    page.state.filter = text;
    clearTimeout(page.state.timer);
    page.state.timer = setTimeout(() => page.go({filter: text, offset: ''}), 120);
  };
  return html`<input type="search" placeholder="Filter" aria-label="Filter" .value=${page.state.filter ?? page.query.filter ?? ''} @input=${type}>`;
}

/** Where in a long list the page is. */
export function pager(page, total, shown, limit = 50) {
  const offset = Number(page.query.offset || 0);
  if (total <= limit && !offset) return nothing;
  return html`<div class="pages">
    <button class="do" ?disabled=${!offset} @click=${() => page.go({offset: Math.max(0, offset - limit) || ''})}>Previous</button>
    <span>${total ? offset + 1 : 0} to ${offset + shown} of ${total.toLocaleString('en')}</span>
    <button class="do" ?disabled=${offset + shown >= total} @click=${() => page.go({offset: offset + limit})}>Next</button>
  </div>`;
}

/** The failures of nodes, in one line. */
export const missed = (list = []) => list.map(each => `${nodeName(each.node)}: ${each.problem}`).join('; ');

/** The same on a page, so that nobody takes a part for the whole. */
export const problems = list =>
  list?.length ? html`<div class="broken" role="status">Incomplete: ${missed(list)}</div>` : nothing;

/**
 * Asks in a dialog. Resolves to the form's values, or null if it is closed.
 *
 * @param first another way, with which to begin: the value `first` is then 'true'
 * @param dangerous the name that must be typed first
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

/** A message's body as what it is: indented JSON, text, or hex. */
export function body(message) {
  if (message.body_encoding === 'base64') {
    return html`<pre class="body hex">${hex(atob(message.body))}</pre>`;
  }
  return html`<pre class="body">${pretty(message.body)}</pre>`;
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

/** Indents valid JSON without changing a digit of its numbers. */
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
 * A table of messages, each of which opens in place.
 *
 * @param more what else can be done with an open message
 * @param where the label and the cell of a column that tells where messages are now
 * @param onOpen called when a message is opened
 */
export function messages(page, topic, list, {more, where, onOpen} = {}) {
  const open = page.state.open;
  const toggle = (event, id) => {
    const row = event.target.closest('tr');
    page.state.open = open === id ? '' : id;
    if (page.state.open) onOpen?.();
    page.update();
    row.querySelector('.close, .short')?.focus({preventScroll: true}); // what was clicked is gone
  };
  return html`<table class="messages">
    <thead><tr><th>Published</th><th class="wide">Message</th><th class="n wide">Size</th>${where ? html`<th class="where">${where[0]}</th>` : nothing}<th>Body</th></tr></thead>
    <tbody>${repeat(list, keys(list), message => html`<tr>
      <td>${time(message.published_at)}</td>
      <td class="wide"><a href=${`messages/${path(topic, message.id)}`}>${message.id}</a></td>
      <td class="n wide">${message.size} B</td>
      ${where ? html`<td class="name">${where[1](message)}</td>` : nothing}
      <td>${open === message.id
        ? html`<div class="open">${body(message)}
            ${message.body_truncated ? html`<p class="soft">The first part of ${message.size} bytes.</p>` : nothing}
            <p><a href=${`messages/${path(topic, message.id)}`}>Its life</a> ${more ? more(message) : nothing}
              <button class="do close" @click=${event => toggle(event, message.id)}>Close</button></p></div>`
        : html`<a class="short" href="" role="button" @click=${event => { event.preventDefault(); toggle(event, message.id); }}>${preview(message)}</a>`}</td>
    </tr>`)}</tbody>
  </table>`;
}

/** Tells rows apart; a message that was given up twice is listed twice. */
function keys(list) {
  const times = new Map();
  const all = list.map(({id}) => {
    times.set(id, (times.get(id) || 0) + 1);
    return `${id}/${times.get(id)}`;
  });
  return (_, i) => all[i];
}

function preview(message) {
  if (message.body_encoding === 'base64') return `${message.size} bytes of binary data`;
  return message.body.slice(0, 300) || '(empty)';
}
