// One topic: its channels, live messages, search, partitions, settings.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {charts} from './charts.js';
import {age, bytes, count, endOfSecond, local, plural, rate} from './format.js';
import {ask, button, form, timeInput} from './forms.js';
import {needsRead, NSQD_ONLY, amount, call, change, consumers, contentFilter, entry, filterInputs, filterValues, isNsqdOnly, isPartial, linked, messages, missed, nameInput, nodeLink, orderMark, parts, path, pausing, polled, problems, query, requireNew, time, total, totalRate, traits} from './parts.js';
import {cancelByKey, publish} from './publish.js';
import {schedules} from './schedules.js';
import {recreatable, rewindable, undoNote, undoOffers, withdrawAll} from './undo.js';
import {settings} from './settings.js';

const KEPT = 200;
const BUSIEST = 10;
const TABS = {'': 'Messages', search: 'Search', publishers: 'Publishers', schedules: 'Schedules', partitions: 'Nodes', settings: 'Settings'};
/** The tabs that need no read role; the first is the default for a user without it. */
const MONITOR_TABS = ['partitions', 'settings'];

export const title = page => page.names[0];
export const view = page =>
  `topic?${query({topic: page.names[0], messages: page.query.tab ? '' : 30})}`;

export function draw(page, data) {
  const name = page.names[0];
  if (!data) return html`<h1>${name}</h1>`;
  const {topic} = data;
  const several = topic.channels.length > 1 ? ` in ${topic.channels.length} channels` : ''; // each gets every message
  const mayOpen = tab => page.me.may_read || MONITOR_TABS.includes(tab);
  const current = page.query.tab || (page.me.may_read ? '' : MONITOR_TABS[0]);
  const pause = pausing(data.parts, async verb => ({outcome: await change(`topic/${verb}`, {topic: name})}));
  return html`
    <div class="title"><h1>${name}${pause.mark}${orderMark(topic, data.parts)}</h1>
      ${page.me.may_change ? html`<div class="actions">
        ${button('Publish', () => publish(name))}
        ${isNsqdOnly(data) ? nothing : button('Cancel by key', () => cancelByKey(name))}
        ${button('Create channel', () => createChannel(name, topic.ordered))}
        ${pause.buttons}
        ${button('Empty', () => empty(page, topic, data), {kind: 'danger'})}
        ${button('Delete', () => remove(page, topic), {kind: 'danger'})}</div>` : nothing}
    </div>
    ${undoOffers(page, name)}
    <dl class="stats">
      ${entry('Published', totalRate(topic.published_per_second))}
      ${entry(`Finished${several}`, totalRate(topic.finished_per_second))}
      ${entry(`Waiting${several}`, total(topic.waiting))}
      ${entry('In flight', total(topic.in_flight))}
      ${entry('Deferred', total(topic.deferred))}
      ${entry('Stored, uncompressed', bytes(topic.stored_bytes))}
      ${topic.disk_bytes ? entry('On disk', topic.disk_bytes < 0 ? 'unknown' : bytes(topic.disk_bytes)) : nothing}
      ${topic.archived_bytes ? entry('Archived', bytes(topic.archived_bytes)) : nothing}
    </dl>
    ${isNsqdOnly(data) ? NSQD_ONLY : charts(data.history, ['published', `finished${several}`], {count})}
    <h2>Channels</h2>
    ${topic.channels.length ? channels(topic) : html`<p class="soft">${isPartial() ? 'No channel is known.' : 'No channel yet. The first consumer creates one and receives the waiting messages.'}</p>`}
    ${isNsqdOnly(data) ? [html`<h2>Nodes</h2>`, ownParts(data), html`<h2>Publishers</h2>`, page.me.may_read ? publishers(page) : needsRead(page)] : html`<nav class="tabs">${Object.entries(TABS).filter(([tab]) => mayOpen(tab)).map(([tab, label]) => html`<a
      href=${`topics/${path(name)}${tab && `?tab=${tab}`}${tab === 'search' && page.state.wanted ? `&${page.state.wanted}` : ''}`} aria-current=${current === tab ? 'true' : nothing}>${label}</a>`)}</nav>
    ${!mayOpen(current) ? needsRead(page) : {search, publishers, schedules, partitions, settings: () => settings(page, {topic: name})}[current]?.(page, data) ?? tail(page, data)}`}`;
}

function channels(topic) {
  return html`<div class="scroll"><table>
    <thead><tr><th>Channel</th><th class="n">Finished</th><th class="n">Waiting</th><th class="n">In flight</th>
      <th class="n wide">Deferred</th><th class="n wide">Dead-lettered</th><th class="n wide">Oldest</th><th class="n">Consumers</th></tr></thead>
    <tbody>${topic.channels.map(row => html`<tr>
      <td class="name">${linked(row)}</td>
      <td class="n">${totalRate(row.finished_per_second)}</td>
      <td class="n">${total(row.waiting)}</td>
      <td class="n">${total(row.in_flight)}</td>
      <td class="n wide">${total(row.deferred)}</td>
      <td class="n wide">${total(row.dead_lettered)}</td>
      <td class="n wide">${age(row.oldest_at)}</td>
      ${consumers(row)}</tr>`)}</tbody>
  </table></div>`;
}

/** How many messages partitions have received between two updates; a node may be missing from one of them. */
const published = (before = {}, now) => Object.entries(now)
  .reduce((sum, [partition, next]) => sum + Math.max(0, next - (before[partition] ?? next)), 0);

/** A live tail of the newest messages, with a count of those it skipped. */
function tail(page, data) {
  const name = page.names[0];
  const newest = data.messages;
  if (!newest) return nothing;
  if (newest.rejection) return html`<p class="soft">${newest.rejection}</p>`;
  const state = page.state;
  const isFrozen = state.list && (state.paused || document.querySelector('.coming:hover')); // keep rows from moving under the pointer
  if (!isFrozen && newest !== state.newest) {
    const known = new Set((state.list || []).map(message => message.id));
    const fresh = newest.messages.filter(message => !known.has(message.id));
    const unseen = Math.max(0, published(state.offsets, newest.next_offsets) - fresh.length);
    state.list = [...fresh, ...(state.list || [])].slice(0, KEPT);
    state.missed = (state.missed || 0) + unseen;
    state.offsets = newest.next_offsets;
    state.newest = newest;
  }
  const waiting = isFrozen ? published(state.offsets, newest.next_offsets) : 0;
  const pause = () => {
    state.paused = !state.paused;
    page.update();
  };
  return html`
    <div class="bar">
      <button class="do" @click=${pause}>${state.paused ? 'Resume' : 'Pause the view'}</button>
      <span class="soft" role="status">${state.paused || waiting
        ? `${plural(waiting, 'new message')} not shown yet`
        : state.missed ? `${plural(state.missed, 'message')} skipped in this view` : 'New messages appear here. Viewing them does not consume them.'}</span>
    </div>
    ${state.list.length ? html`<div class="coming">
      ${messages(page, name, state.list, {onOpen: () => { state.paused = true; }})}</div>` : html`<p class="soft">No messages are stored.</p>`}`;
}

/** The search is stored in the URL, so that it can be shared and survives a reload. */
function search(page) {
  const name = page.names[0];
  const state = page.state;
  const {from, to} = page.query;
  const conditions = {...contentFilter(page), from, to};
  const wanted = query(conditions);
  const look = async start => {
    const found = await call(`view/search?${query({topic: name, ...conditions, to: start ?? to})}`).catch(failure => ({failure}));
    if (state.wanted !== wanted) return; // a newer search is running
    const before = start ? state.found : {messages: [], problems: []};
    state.failure = found.failure?.message;
    if (!found.failure) {
      state.found = {until: found.next_to, messages: [...before.messages, ...found.messages], problems: found.problems.length ? found.problems : before.problems};
    }
    state.searching = false;
    page.update();
  };
  const begin = start => {
    state.searching = true;
    look(start);
    page.update();
  };
  if (!wanted && state.wanted) Object.assign(state, {wanted, found: undefined, failure: undefined, searching: false});
  if (wanted !== state.wanted && (wanted || state.wanted === null)) {
    Object.assign(state, {wanted, found: undefined, failure: undefined});
    setTimeout(begin);
  }
  const submit = values => {
    state.wanted = null; // repeating the same search may find more
    page.go({...filterValues(values), from: values.from && new Date(values.from).toISOString(), to: values.to && endOfSecond(new Date(values.to))});
  };
  const entered = value => isNaN(new Date(value)) ? '' : local(new Date(value));
  return html`
    ${form('search', html`${filterInputs(page)}
      ${timeInput('from', 'from', entered(from))} ${timeInput('to', 'to', entered(to))}
      <button class="do main">${state.searching ? 'Searching…' : 'Search'}</button>`, submit, 'row filters')}
    ${state.failure ? html`<p class="urgent" role="alert">${state.failure}</p>` : nothing}
    ${state.found ? html`
      ${problems(state.found.problems)}
      <p class="soft">${plural(state.found.messages.length, 'message')} found${state.found.until ? html`, newest first, back to ${time(state.found.until)}.
        <button class="do" ?disabled=${state.searching} @click=${() => begin(state.found.until)}>Search older messages</button>` : '.'}</p>
      ${state.found.messages.length ? messages(page, name, state.found.messages) : nothing}` : nothing}`;
}

/** The topic's publishers. */
function publishers(page) {
  const {value, failure} = polled(page, 'publishers', '', () => call(`view/publishers?${query({topic: page.names[0]})}`));
  const trouble = failure?.message ?? missed(value?.problems);
  const warning = trouble ? html`<p class="urgent">Incomplete: ${trouble}</p>` : nothing;
  if (!value) return warning;
  const {traffic, connected, others} = value;
  const rest = Object.entries(others);
  return html`${warning}
    ${traffic ? busiest(traffic) : nothing}
    ${connected.length ? html`<div class="scroll"><table>
      <thead><tr><th>Client</th><th>Address</th><th class="wide">Node</th><th class="n">Published</th><th class="n wide">Connected</th></tr></thead>
      <tbody>${connected.map(client => html`<tr>
        <td class="name">${client.client_id} <span class="soft">${traits(client)}</span></td>
        <td>${client.remote_address}</td>
        <td class="wide">${nodeLink(client.node)}</td>
        <td class="n">${count(client.published)}</td>
        <td class="n wide">${time(client.connect_ts * 1000)}</td></tr>`)}</tbody></table></div>`
      : html`<p class="soft">No connected client has published to this topic.</p>`}
    ${rest.length ? html`<p>Of the newest messages, ${rest.map(([host, n]) => `${count(n)} came from ${host}`).join(', ')},
      over HTTP or from a client that has since disconnected.</p>` : nothing}
    <p><a href=${`connections?${query({topic: page.names[0]})}`}>All connections of this topic</a></p>`;
}

/** The publishers with the highest rates, and what the topic's publish limit has done. */
function busiest(traffic) {
  const all = traffic.publishers.reduce((sum, each) => sum + each.messages_per_second, 0);
  const limited = ['delayed', 'rejected', 'overflowed'].filter(what => traffic[`${what}_count`])
    .map(what => `${count(traffic[`${what}_count`])} ${what}`);
  return html`
    <h2>Busiest in the last 20 seconds</h2>
    ${traffic.publishers.length ? html`<div class="scroll"><table aria-label="Busiest publishers">
      <thead><tr><th>Publisher</th><th class="wide">Address</th><th class="n">Messages</th><th class="n">Bytes</th><th class="n wide">Share</th></tr></thead>
      <tbody>${traffic.publishers.slice(0, BUSIEST).map(each => html`<tr>
        <td class="name">${each.publisher}${each.limited ? html`<span class="mark urgent">over the limit</span>` : nothing}</td>
        <td class="wide">${each.address}</td>
        <td class="n">${rate(each.messages_per_second)}</td>
        <td class="n">${bytes(each.bytes_per_second)}/s</td>
        <td class="n wide">${all ? Math.round(100 * each.messages_per_second / all) : 0}%</td></tr>`)}</tbody></table></div>`
      : html`<p class="soft">Nothing has been published.</p>`}
    ${limited.length ? html`<p>Messages over the publish limit since the nodes started: ${limited.join(', ')}.</p>` : nothing}
    <h2>Connections</h2>`;
}

const ownParts = data => parts(data.parts, ['Published', 'published_per_second']);

function partitions(page, data) {
  const described = Object.entries(data.descriptions);
  const rows = described.flatMap(([node, description]) => description.partitions.map(each => ({node, ...each})));
  const most = Math.max(0, ...described.map(([, description]) => description.partitions.filter(each => each.priority !== 'low').length));
  return html`
    ${ownParts(data)}
    <h2>Partitions</h2>
    <div class="scroll"><table>
      <thead><tr><th class="n">Partition</th><th>Reported by</th><th class="n">Messages</th><th class="n">Size</th><th class="n wide">First offset</th><th class="n wide">Next offset</th><th class="wide">Oldest message</th></tr></thead>
      <tbody>${rows.map(row => html`<tr>
        <td class="n">${row.priority === 'low' ? 'overflow' : row.partition}</td><td>${nodeLink(row.node)}</td>
        <td class="n">${count(row.messages)}</td><td class="n">${bytes(row.bytes)}</td>
        <td class="n wide">${row.first_offset}</td><td class="n wide">${row.next_offset}</td>
        <td class="wide">${row.oldest_message_at ? time(row.oldest_message_at) : '–'}</td></tr>`)}</tbody>
    </table></div>
    ${page.me.may_change ? html`<p>${button('Add partitions', () => expand(most, described.length, data.topic))}</p>` : nothing}`;
}

function expand(now, nodes, topic) {
  const hasOrder = topic.ordered || topic.channels.some(channel => channel.order_by);
  ask({
    title: 'Add partitions',
    text: `Consumers start receiving from the new partitions immediately. Partitions cannot be removed.${
      hasOrder ? ' To preserve order, keys stay on their partitions, and the new ones get only messages without a key.' : ''}`,
    fields: html`<label>${nodes > 1 ? 'Partitions on each node' : 'Total partitions'}<br><input name="partition_num" type="number" min=${hasOrder ? now : now + 1} max="1024" value=${now + 1} required autofocus></label>
      ${hasOrder ? html`<label><input type="checkbox" name="remap-keys" value="true"> Spread the keys over all partitions (stop publishing and let the channels drain first)</label>` : nothing}`,
    action: 'Add',
    run: async given => ({outcome: await change('topic/partition/expand', {topic: topic.topic, ...given})})
  });
}

function createChannel(topic, isOrdered) {
  const created = new Map(); // if the order is rejected, the next attempt only sets the order
  ask({
    title: 'Create a channel',
    fields: html`<label>Name<br>${nameInput('channel')}</label>
      <label>Start from <select name="from"><option value="">the next message</option><option value="beginning">the oldest stored message</option></select></label>
      <label>Order by (optional)<br>
        <input name="order-by" list="orders" autocomplete="off" placeholder=${isOrdered ? 'partition' : 'not ordered'}></label>
      <span class="soft">key, partition, publisher, header:NAME or json:PATH</span>
      <datalist id="orders">${['key', 'partition', 'publisher', 'header:', 'json:'].map(each => html`<option value=${each}></option>`)}</datalist>
      <label>If an ordered message keeps failing <select name="order-on-failure">
        <option value="">dead-letter it and continue</option><option value="block">block its key</option></select></label>`,
    action: 'Create',
    run: async ({channel, from, ...order}) => {
      if (!created.has(channel)) {
        await requireNew({topic, channel});
        created.set(channel, {from, outcome: await change('channel/create', {topic, channel, from})});
      } else if (created.get(channel).from !== from) {
        throw new Error(`Channel ${channel} was already created with the other start. Keep that, and move it afterward on its Replay tab.`);
      }
      const outcome = !query(order) ? created.get(channel).outcome : await change('channel/config', {topic, channel, ...order}).catch(failure => {
        throw new Error(`Channel ${channel} was created, but its order was not set: ${failure.message}`);
      });
      return {outcome, text: `Channel ${channel} was created.`};
    }
  });
}

async function empty(page, topic, data) {
  const name = topic.topic;
  const held = topic.waiting - topic.channels.reduce((sum, each) => sum + each.waiting, 0);
  const ofChannels = topic.waiting - held + topic.in_flight + topic.deferred;
  const run = ({channels: isAll}) => {
    const discard = () => change('topic/empty', {topic: name, channels: isAll});
    const text = `Topic ${name} was emptied`;
    if (!topic.channels.length) return recreatable(page, {topic: name}, text, discard);
    return isAll || held ? rewindable(page, name, topic.channels.map(each => each.channel), text, discard, held > 0) : discard();
  };
  ask({
    title: `Empty topic ${name}`,
    text: `This drops ${amount(held, 'message')} that no channel has received. ${await undoNote(data, {topic: name}, 'empty')}`,
    fields: topic.channels.length ? html`<label><input type="checkbox" name="channels" value="true"> Also drop ${amount(ofChannels, 'unfinished message')} from its ${plural(topic.channels.length, 'channel')}</label>` : undefined,
    action: 'Empty',
    dangerous: name,
    run: async values => ({outcome: await run(values)})
  });
}

const remove = (page, topic) => ask({
  title: `Delete topic ${topic.topic}`,
  text: `This permanently deletes all its messages (${bytes(topic.stored_bytes)}, with ${amount(topic.waiting + topic.in_flight + topic.deferred, 'unfinished message')}) and its ${plural(topic.channels.length, 'channel')}. This cannot be undone.`,
  action: 'Delete',
  dangerous: topic.topic,
  run: async () => {
    const outcome = await change('topic/delete', {topic: topic.topic});
    withdrawAll(page, topic.topic);
    return {outcome, text: `Topic ${topic.topic} was deleted.`, next: 'topics', gone: true};
  }
});
