// One channel: its consumers, its messages by state, and replay.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {charts} from './charts.js';
import {age, count, duration, plural} from './format.js';
import {ask, button} from './forms.js';
import {needsRead, NSQD_ONLY, amount, call, change, contentFilter, entry, filterForm, isNsqdOnly, isPartial, messages, nodeLink, nodeName, orderMark, pager, parts, path, pausing, polled, query, sorter, time, total, totalRate, traits, unanswered} from './parts.js';
import {pick, replay} from './replay.js';
import {recreatable, rewindable, undoNote, undoOffers} from './undo.js';
import {deadLetterCount, deadLetters} from './dead.js';
import {keys, orderNotice, orderStats} from './keys.js';
import {STATES} from './message.js';
import {settings} from './settings.js';

const TABS = {
  '': 'Consumers', nodes: 'Nodes', ready: 'Waiting', inflight: 'In flight', deferred: 'Deferred', keys: 'Keys',
  dead: 'Dead letters', replay: 'Replay', settings: 'Settings'
};
const PEEKS = ['ready', 'inflight', 'deferred'];
const mayOpen = (page, tab) => page.me.may_read || ![...PEEKS, 'keys', 'dead'].includes(tab);
/** How far a peek reaches into a partition. */
const PEEKED_MAX = 100000;

export const title = page => page.names.join('/');
export const view = page => `channel?${query({
  topic: page.names[0],
  channel: page.names[1],
  sort: page.query.sort,
  descending: page.query.descending,
  offset: page.query.offset
})}`;

export function draw(page, data) {
  const [topic, name] = page.names;
  if (!data) return html`<h1><a href=${`topics/${path(topic)}`}>${topic}</a> / ${name}</h1>`;
  const {channel} = data;
  const pause = pausing(data.parts, async verb => ({outcome: await change(`channel/${verb}`, {topic, channel: name})}));
  const tab = page.query.tab || '';
  return html`
    <div class="title"><h1><a href=${`topics/${path(topic)}`}>${topic}</a> / ${name}${pause.mark}${orderMark(channel, data.parts)}</h1>
      ${page.me.may_change ? html`<div class="actions">
        ${pause.buttons}
        ${button('Empty', () => empty(page, data), {kind: 'danger'})}
        ${button('Delete', () => remove(page, data), {kind: 'danger'})}</div>` : nothing}
    </div>
    ${undoOffers(page, topic, name)}
    ${diagnosis(data.diagnosis)}
    <dl class="stats">
      ${entry('Received', totalRate(channel.received_per_second))}
      ${entry('Finished', totalRate(channel.finished_per_second))}
      ${entry('Waiting', total(channel.waiting))}
      ${entry('In flight', total(channel.in_flight))}
      ${entry('Deferred', total(channel.deferred))}
      ${isNsqdOnly(data) ? nothing : deadLetterCount(page, channel)}
      ${entry('Oldest', age(channel.oldest_at))}
      ${[...data.counters].reverse().map(label => entry(caption(label), total(channel[label])))}
      ${orderStats(channel)}
    </dl>
    ${orderNotice(page, channel)}
    ${isNsqdOnly(data) ? NSQD_ONLY : charts(data.history, ['received', 'finished'], {count}, page.me.may_change ? seconds => pick(page, seconds) : undefined)}
    ${latencies(data.latencies)}
    <nav class="tabs">${Object.entries(TABS)
      .filter(([each]) => mayOpen(page, each))
      .filter(([each]) => page.me.may_change || each !== 'replay')
      .filter(([each]) => each !== 'keys' || channel.order_by || tab === each)
      .filter(([each]) => !isNsqdOnly(data) || each === '' || each === 'nodes')
      .map(([each, label]) => html`<a href=${`topics/${path(topic, name)}${each && `?tab=${each}`}`}
        aria-current=${tab === each ? 'true' : nothing}>${label}</a>`)}</nav>
    ${tabContent(page, data, tab, {topic, channel: name})}`;
}

function tabContent(page, data, tab, names) {
  if (!mayOpen(page, tab)) return needsRead(page);
  switch (tab) {
    case 'replay': return replay(page);
    case 'nodes': return parts(data.parts, ['Received', 'received_per_second']);
    case 'settings': return settings(page, names);
    case 'dead': return deadLetters(page);
    case 'keys': return keys(page, data.channel);
    default: return PEEKS.includes(tab) ? peek(page, data, tab) : consumers(page, data);
  }
}

/** Blocked keys and the read-ahead limit have their own notices, which name the key. */
const diagnosis = found => !found || ['blocked_keys', 'read_ahead_limit'].includes(found.cause) ? nothing
  : html`<section class="failure diagnosis ${found.urgent ? '' : 'mild'}" aria-label="Diagnosis">
    <p>${found.summary}</p>${found.remedy ? html`<p>${found.remedy}</p>` : nothing}</section>`;

const caption = label => label[0].toUpperCase() + label.slice(1).replaceAll('_', ' ');

const latencies = list => list.length ? html`<dl class="facts">${list.map(each => html`<div>
  <dt>End-to-end latency${list.length > 1 ? ` on ${nodeName(each.node)}` : ''}</dt>
  <dd>${each.percentiles.map(one => `${one.quantile * 100}%: ${duration(one.value / 1e6)}`).join(', ')}</dd></div>`)}</dl>` : nothing;

function consumers(page, data) {
  page.sorting.sort ||= 'client_id';
  if (!data.consumers) return html`<p class="soft">No consumer is ${isPartial() ? 'known' : 'connected'}.</p>`;
  return html`<div class="scroll"><table>
    <thead><tr>
      ${sorter(page, 'client_id', 'Client', {text: true})}
      ${sorter(page, 'remote_address', 'Address', {text: true, wide: true})}
      ${sorter(page, 'node', 'Node', {text: true, wide: true})}
      ${sorter(page, 'ready_count', 'Ready count')}
      ${sorter(page, 'in_flight_count', 'In flight')}
      ${sorter(page, 'finish_count', 'Finished')}
      ${sorter(page, 'requeue_count', 'Requeued', {wide: true})}
      ${sorter(page, 'connect_ts', 'Connected', {wide: true})}
    </tr></thead>
    <tbody>${data.clients.map(client => html`<tr>
      <td class="name">${client.client_id}${client.slow ? html` <span class="mark urgent" title="It is much slower than another consumer, or its messages time out.">slow</span>` : nothing} <span class="soft">${traits(client)}</span></td>
      <td class="wide">${client.remote_address}</td>
      <td class="wide">${nodeLink(client.node)}</td>
      <td class="n">${count(client.ready_count)}</td>
      <td class="n">${count(client.in_flight_count)}</td>
      <td class="n">${count(client.finish_count)}</td>
      <td class="n wide">${count(client.requeue_count)}</td>
      <td class="n wide">${time(client.connect_ts * 1000)}</td></tr>`)}</tbody></table></div>
    ${pager(page, data.consumers, data.clients.length)}`;
}

/** The extra column for each message state. */
const WHERE = {
  inflight: ['Consumer', message => html`${message.client_id}${message.attempts > 1 ? html` <span class="soft">attempt ${message.attempts}</span>` : nothing}`],
  deferred: ['Due', message => time(message.deferred_until)]
};

const ORDERED = ['State', message => html`${STATES[message.state]}${message.key ? html` <span class="soft">key ${message.key}</span>` : nothing}`];

function peek(page, data, state) {
  const [topic, channel] = page.names;
  const filter = contentFilter(page);
  const target = `view/peek?${query({topic, channel, state, ...filter, skip: page.query.skip})}`;
  const {value: listed, failure} = polled(page, 'list', target, () => call(target));
  const trouble = failure?.message ?? unanswered(listed);
  const list = listed?.messages ?? [];
  const more = message => state === 'deferred' && page.me.may_change
    ? button('Cancel delivery', () => cancel(page.names, message), {kind: 'danger'}) : nothing;
  return html`
    ${filterForm(page)}
    ${trouble ? html`<p class="urgent">Incomplete: ${trouble}</p>` : nothing}
    ${listed ? part(page, state, filter, listed) : nothing}
    ${list.length ? messages(page, topic, list, {more, where: state === 'ready' && data.channel.order_by ? ORDERED : WHERE[state]}) : !listed || trouble || listed.skip || query(filter) ? nothing : html`<p class="soft">${{
      ready: 'No messages are waiting.', inflight: 'No messages are in flight.', deferred: 'No messages are deferred.'}[state]}</p>`}`;
}

/** The position in a long list, with pagination links. */
function part(page, state, filter, {skip, messages: {length: shown}, total: all, next}) {
  if (!skip && !next && !query(filter)) return nothing;
  const before = skip.split(' ').flatMap(node => node.slice(node.lastIndexOf('/') + 1).split(',')).reduce((sum, n) => sum + Number(n), 0);
  const link = (to, label) => html`<a class="do" href=${`topics/${path(...page.names)}?${query({tab: state, ...filter, skip: to})}`}>${label}</a>`;
  return html`<div class="pages">
    <span>${query(filter) ? `${count(shown)} matching${skip || next || all > PEEKED_MAX ? ' in this part' : ''}` : shown ? `${count(before + 1)} to ${count(before + shown)}` : 'No more'} of ${plural(all, 'message')}</span>
    ${skip ? link('', 'First page') : nothing} ${next ? link(next, 'Next') : nothing}</div>`;
}

const cancel = ([topic, channel], {id}) => ask({
  title: 'Cancel a deferred message',
  text: `Message ${id} will not be delivered to ${channel}.`,
  action: 'Cancel the message',
  run: async () => {
    const outcome = await change('channel/cancel', {topic, channel, id});
    return {outcome, text: Object.values(outcome.answers).some(data => data.cancelled)
      ? `Message ${id} was canceled.` : `Message ${id} became due before it could be canceled.`};
  }
});

const unfinished = channel => amount(channel.waiting + channel.in_flight + channel.deferred, 'unfinished message');

async function empty(page, data) {
  const [topic, channel] = page.names;
  ask({
    title: `Empty channel ${channel}`,
    text: `This drops ${unfinished(data.channel)} from this channel. ${await undoNote(data, {topic, channel}, 'empty')}`,
    action: 'Empty',
    dangerous: channel,
    run: async () => ({outcome: await rewindable(page, topic, [channel], `Channel ${channel} was emptied`, () => change('channel/empty', {topic, channel}))})
  });
}

async function remove(page, data) {
  const [topic, channel] = page.names;
  ask({
    title: `Delete channel ${channel}`,
    text: `This disconnects ${amount(data.channel.consumers, 'consumer')} and drops ${unfinished(data.channel)} from the channel. ${await undoNote(data, {topic, channel}, 'delete')}`,
    action: 'Delete',
    dangerous: channel,
    run: async () => ({
      outcome: await recreatable(page, {topic, channel}, `The unfinished messages of ${channel} were dropped`, () => change('channel/delete', {topic, channel})),
      text: `Channel ${channel} was deleted.`, next: `topics/${path(topic)}`, gone: true
    })
  });
}
