// Components shared by several pages.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {repeat} from './lib/lit-html/directives/repeat.js';
import {live} from './lib/lit-html/directives/live.js';
import {age, count, exact, moment, plural, rate} from './format.js';
import {button, confirmed, form} from './forms.js';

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

/** Properties of the cluster that affect several pages; problems are those of the current page's data. */
export const cluster = {hasIndependentNodes: false, problems: []};

/** Whether a sum may lack some topics or partitions; only those of one node, if it is given. */
export const isPartial = node => cluster.problems.some(problem => !node || problem.node === node);

const atLeast = (format, n, node) => !isPartial(node) || n < 0 ? format(n) : n ? `≥ ${format(n)}` : '–';

/** A count or a rate that is summed over the nodes. If some are missing, it is a lower bound, and 0 means nothing. */
export const total = (n, node) => atLeast(count, n, node);
export const totalRate = (n, node) => atLeast(rate, n, node);

/** Such a count in a sentence. */
export const amount = (n, thing) => !isPartial() ? plural(n, thing) : n ? `at least ${plural(n, thing)}` : `an unknown number of ${thing}s`;

/** A number that is negative or absent if it is unknown. */
export const known = n => n >= 0 ? count(n) : '–';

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
    buttons: html`${button(isAll ? 'Unpause' : 'Pause', () => act(isAll ? 'unpause' : 'pause'))}
      ${paused.length && !isAll ? button('Unpause', () => act('unpause')) : nothing}`
  };
}

/** A row's consumer count, highlighted if messages are waiting and there is no consumer. */
export const consumers = row => html`<td class="n ${row.consumers || !row.waiting ? '' : 'notice'}">${total(row.consumers)}</td>`;

/** Builds a query string, omitting empty values. An array repeats its parameter, even for an empty element. */
export function query(parameters) {
  const given = Object.entries(parameters).filter(([, value]) => value !== undefined && value !== '');
  return new URLSearchParams(given.flatMap(([name, value]) => [value].flat().map(each => [name, each]))).toString();
}

/** A time in the user's time zone, with the exact value on hover; a dash if there is none. */
export function time(value) {
  const date = new Date(value);
  if (isNaN(date)) return '–';
  return html`<time datetime=${date.toISOString()} title=${typeof value === 'string' ? `${exact(date)} (${value})` : exact(date)}>${moment(date)}</time>`;
}

/** An input that validates a topic or channel name. */
export const nameInput = (field, value = '') => html`<input name=${field} .value=${value} required pattern=" *[.a-zA-Z0-9_\\-]+(#ephemeral)? *" autocomplete="off"
  title="Letters, digits, dots, hyphens and underscores; add #ephemeral to store messages in memory only." autofocus>`;

/** A name and value in a description list. */
export const entry = (name, value) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`;

/** Sends a request and returns its JSON; an error response is thrown as an Error with its message. */
export async function call(target, options = {}) {
  const answer = await fetch(target, options).catch(() => { throw new Error('This node is not responding.'); });
  const text = await answer.text().catch(() => { throw new Error('The response was interrupted.'); });
  let json;
  try {
    json = text ? JSON.parse(text) : {};
  } catch {
    json = {message: /^\s*</.test(text) ? '' : text}; // a proxy may respond with an HTML page
  }
  if (!answer.ok) {
    throw Object.assign(new Error(json.message || `status ${answer.status}`), {status: answer.status, code: json.code, beforeRetained: json.before_retained});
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

/** Makes the page repeat its polled queries when it is next drawn, after a change. */
export function pollAgain(page) {
  Object.values(page.state.polled ?? {}).forEach(poll => { poll.dueAt = 0; });
}

/** The nodes that are missing from a result about a channel, except those that do not have the channel. */
export const unanswered = result => missed(result?.problems.filter(problem => !['CHANNEL_NOT_FOUND', 'TOPIC_NOT_FOUND'].includes(problem.code)));

/** The changes that are running. Leaving a page and returning to it makes new controls, which would not know them. */
const running = new Set();

/** Two of these at once could both publish the same message, even if they select messages differently. */
const ONE_PER_CHANNEL = ['channel/redrive', 'channel/replay'];

/**
 * Applies a change on all affected nodes through the given endpoint, after confirmation if the nodes ask for one.
 *
 * @param dialog the wording of that confirmation, unless it is about discarding messages
 */
export async function change(endpoint, parameters, options, dialog) {
  const {topic, channel, dry_run} = parameters;
  const key = `${endpoint}?${query(ONE_PER_CHANNEL.includes(endpoint) ? {topic, channel, dry_run} : parameters)}`;
  if (running.has(key)) throw new Error('The previous request is still running.');
  const send = more => call(`do/${endpoint}?${query({...parameters, ...more})}`, {method: 'POST', ...options});
  running.add(key);
  try {
    return await send();
  } catch (rejection) {
    if (rejection.code !== 'CONFIRMATION_REQUIRED') throw rejection;
    await confirmed({
      title: 'Discard unfinished messages',
      text: asSentence(rejection.message.replace(/; nothing was changed.*/, '')),
      action: 'Discard',
      dangerous: channel ?? topic,
      ...dialog
    });
    return await send({confirm: true});
  } finally {
    running.delete(key);
  }
}

/** Fails if a topic or channel exists. The endpoints that create one would accept it, as in nsqd. */
export async function requireNew(names) {
  if ((await call(`view/exists?${query(names)}`)).exists) {
    throw new Error(`${names.channel ? `Channel ${names.channel}` : `Topic ${names.topic}`} already exists. Nothing was changed.`);
  }
}

/** Whether a topic or channel exists only on nsqds. */
export const isNsqdOnly = answer => Object.keys(answer.parts).every(node => answer.nsqds.includes(node));

/** The distinct warnings in the result of a change. */
export const warningsOf = outcome => [...new Set(Object.values(outcome?.answers ?? {}).flatMap(answer => answer?.warnings ?? []))];

/** Turns a node's lowercase text into a sentence. */
export const asSentence = text => `${text[0].toUpperCase()}${text.slice(1)}.`;

/** Shown to a user with the monitor role in place of anything that is derived from messages. */
export const needsRead = page => page.me.guest
  ? html`<p class="soft">This can show the contents of messages, so it needs the admin token${page.me.token_file
    ? html`. <button class="do" @click=${page.login}>Log in</button>` : ' and the console of a node.'}</p>`
  : html`<p class="soft">This needs the read role, because it can show the contents of messages.</p>`;

/** Shown in place of features that nsqd lacks. */
export const NSQD_ONLY = html`<p class="soft">This topic exists only on nsqd, which provides neither message browsing nor graphs.</p>`;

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
export const parts = (byNode, [incoming, field]) => html`<div class="scroll"><table>
  <thead><tr><th>Node</th><th class="n">${incoming}</th><th class="n">Finished</th><th class="n">Waiting</th>
    <th class="n wide">In flight</th><th class="n wide">Deferred</th><th class="n wide">Oldest</th><th class="n">Consumers</th></tr></thead>
  <tbody>${Object.entries(byNode).map(([node, part]) => html`<tr>
    <td class="name">${nodeLink(node)}${part.paused ? html`<span class="mark">paused</span>` : nothing}${orderMark(part)}</td>
    <td class="n">${totalRate(part[field], node)}</td>
    <td class="n">${totalRate(part.finished_per_second, node)}</td>
    <td class="n">${total(part.waiting, node)}</td>
    <td class="n wide">${total(part.in_flight, node)}</td>
    <td class="n wide">${total(part.deferred, node)}</td>
    <td class="n wide">${age(part.oldest_at)}</td>
    ${consumers(part)}</tr>`)}</tbody></table></div>`;

/** An input that filters a list by text. It shows the text of the URL, except while the user is typing. */
export function filter(page) {
  const {state} = page;
  const type = event => {
    state.typed = event.target.value;
    clearTimeout(state.timer);
    state.timer = setTimeout(() => {
      const text = state.typed;
      state.typed = undefined;
      page.go({filter: text, offset: ''});
    }, 120);
  };
  return html`<input type="search" placeholder="Filter" aria-label="Filter" .value=${live(state.typed ?? page.query.filter ?? '')} @input=${type}>`;
}

/**
 * The body of a table whose rows have controls. A control always belongs to the same row,
 * and the rows keep their order while the user points at one or has the focus in one.
 */
export function rows(page, name, list, keyOf, draw) {
  const orders = page.state.orders ??= {};
  const order = document.querySelector(`tbody[data-rows="${name}"]:is(:hover, :focus-within)`) && orders[name];
  const place = row => order.get(keyOf(row)) ?? order.size;
  const shown = order ? [...list].sort((a, b) => place(a) - place(b)) : list;
  orders[name] = new Map(shown.map((row, i) => [keyOf(row), i]));
  return html`<tbody data-rows=${name}>${repeat(shown, keyOf, draw)}</tbody>`;
}

/** Pagination controls for a long list. Past its end, this opens the last page. */
export function pager(page, all, shown, limit = 50) {
  const offset = Number(page.query.offset || 0);
  if (all <= limit && !offset) return nothing;
  if (offset >= all) { // the list has shrunk
    setTimeout(() => page.go({offset: Math.max(0, Math.ceil(all / limit) - 1) * limit || ''}));
    return nothing;
  }
  return html`<div class="pages">
    <button class="do" ?disabled=${!offset} @click=${() => page.go({offset: Math.max(0, offset - limit) || ''})}>Previous</button>
    <span>${offset + 1} to ${offset + shown} of ${all.toLocaleString('en')}</span>
    <button class="do" ?disabled=${offset + shown >= all} @click=${() => page.go({offset: offset + limit})}>Next</button>
  </div>`;
}

/** Node failures, on one line. Nodes with the same failure share an entry. */
export const missed = (list = []) => [...new Set(list.map(each => each.message))]
  .map(message => `${list.filter(each => each.message === message).map(each => nodeName(each.node)).join(', ')}: ${message}`).join('; ');

/** Shows node failures on a page, so that partial data is not mistaken for complete data. */
export const problems = list =>
  list?.length ? html`<div class="broken" role="status">Incomplete: ${missed(list)}</div>` : nothing;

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
export const filterValues = ({text, ...others}) => ({contains: text, ...others});

/** The inputs for a message filter. None is named "contains", which would hide that method of the form. */
export const filterInputs = page => Object.entries(FILTERS).map(([name, label]) => html`<input name=${name === 'contains' ? 'text' : name}
  type=${name === 'contains' ? 'search' : 'text'} .value=${page.query[name] ?? ''} placeholder=${HINTS[name] ?? label} aria-label=${label}
  pattern=${name === 'header' ? '[^=]+=.*' : nothing} title=${name === 'header' ? 'NAME=VALUE' : nothing}>`);

/** The form that filters a list of a channel's messages. */
export const filterForm = page => form('filter', html`${filterInputs(page)}<button class="do">Filter</button>`,
  values => page.go({...filterValues(values), skip: ''}), 'row filters');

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
