// The keys of an ordered channel: counters, a notice when keys are stuck, and the busiest keys.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {count, plural} from './format.js';
import {ask, button} from './forms.js';
import {STATES} from './message.js';
import {call, change, cluster, entry, nodeLink, path, polled, query, rows, time, total, unanswered} from './parts.js';

const isByPartition = channel => channel.order_by === 'partition';
const unit = channel => isByPartition(channel) ? 'partition' : 'key';
const listed = (page, {topic, channel}) => polled(page, 'keys', '', () => call(`view/keys?${query({topic, channel})}`));
const messageLink = (channel, key) => html`<a href=${`messages/${path(channel.topic, key.id)}`}>${key.id}</a>`;
const keyName = key => key.key ? html`key <b>${key.key}</b>` : `partition ${key.partition}`;

/** The counters of an ordered channel. In partition order, nothing is read ahead, so all waiting messages wait for their turn. */
export const orderStats = channel => !channel.order_by ? nothing : [
  isByPartition(channel) ? nothing : [entry('Active keys', total(channel.active_keys)), entry('Waiting for key', total(channel.waiting_for_key))],
  entry(`Blocked ${unit(channel)}s`, total(channel.blocked_keys))
];

/** Explains why messages are waiting although consumers may be idle, and names the key and message that they wait for. */
export function orderNotice(page, channel) {
  const tab = label => page.query.tab === 'keys' || !page.me.may_read ? nothing : html`<a href=${`topics/${path(channel.topic, channel.channel)}?tab=keys`}>${label}</a>`;
  if (!channel.limit_reached && !channel.blocked_keys) {
    const isOrderTheCause = channel.waiting > 0 && (isByPartition(channel) ? channel.in_flight + channel.deferred > 0 : channel.waiting_for_key >= channel.waiting);
    return html`<p class="soft" ?hidden=${!channel.order_by}>This channel delivers one message per ${unit(channel)} at a time.
      ${isOrderTheCause ? 'Its waiting messages are queued behind earlier ones, not waiting for a consumer.' : nothing}</p>`;
  }
  const all = page.me.may_read ? listed(page, channel).value?.keys ?? [] : [];
  const longest = all.find(key => key.at_limit);
  const blocked = all.find(key => key.state === 'blocked');
  return html`
    ${channel.limit_reached ? html`<section class="failure" role="status"><h2>The read-ahead limit has been reached</h2>
      <p>Too many messages are waiting for their keys, so the channel has stopped reading, and other keys are delayed too.
      ${longest ? html`The longest queue is ${keyName(longest)}, with ${plural(longest.waiting, 'message')} behind message ${messageLink(channel, longest)} (${STATES[longest.state]}).` : nothing}
      ${tab('Show the keys')}</p></section>` : nothing}
    ${channel.blocked_keys ? html`<section class="failure" role="status"><h2>${plural(channel.blocked_keys, unit(channel))} ${channel.blocked_keys === 1 ? 'is' : 'are'} blocked</h2>
      <p>${blocked ? html`Message ${messageLink(channel, blocked)} has failed${blocked.reason ? ` (${blocked.reason})` : ''} and blocks ${keyName(blocked)}.` : nothing}
      A blocked ${unit(channel)} delivers nothing until you retry or skip its failed message. ${tab('Retry or skip')}</p></section>` : nothing}`;
}

async function unblock({topic, channel}, action, key) {
  const outcome = await change('channel/unblock', {topic, channel, action, id: key?.id, node: key?.node});
  const unblocked = Object.values(outcome.answers).reduce((sum, answer) => sum + answer.unblocked, 0);
  return {outcome, text: `${plural(unblocked, 'message')} ${action === 'retry' ? 'will be redelivered' : 'dead-lettered'}.`};
}

const skip = (channel, key) => ask({
  title: key ? 'Skip a blocked message' : 'Skip all blocked messages',
  text: key ? `Message ${key.id} will be dead-lettered, and ${channel.channel} will deliver the messages behind it.`
    : `They will be dead-lettered, and ${channel.channel} will deliver the messages behind them.`,
  action: 'Skip',
  run: () => unblock(channel, 'skip', key)
});

/** The table of the busiest keys. */
export function keys(page, channel) {
  if (!channel.order_by) return html`<p class="soft">This channel is not ordered. Set order-by in its settings.</p>`;
  const {value, failure} = listed(page, channel);
  const trouble = failure?.message ?? unanswered(value);
  const warning = trouble ? html`<p class="urgent">Incomplete: ${trouble}</p>` : nothing;
  if (!value) return trouble ? warning : html`<p class="soft late">Reading the keys…</p>`;
  if (!value.keys.length) return trouble ? warning : html`<p class="soft">No ${unit(channel)} has an active message.</p>`;
  const buttons = (key, suffix) => html`
    ${button(`Retry${suffix}`, () => unblock(channel, 'retry', key))}
    ${button(`Skip${suffix}`, () => skip(channel, key), {kind: 'danger'})}`;
  const byKey = cell => isByPartition(channel) ? nothing : cell;
  const byNode = cell => cluster.hasIndependentNodes ? cell : nothing;
  return html`${warning}
    ${page.me.may_change && value.blocked_keys > 1 ? html`<div class="bar">${buttons(undefined, ` all ${count(value.blocked_keys)}`)}</div>` : nothing}
    <div class="scroll"><table class="keys">
      <thead><tr>${byKey(html`<th>Key</th>`)}${byNode(html`<th>Node</th>`)}<th class="n">Partition</th>${byKey(html`<th class="n">Waiting</th>`)}
        <th>Active message</th><th>State</th><th class="n wide">Attempts</th><th></th></tr></thead>
      ${rows(page, 'keys', value.keys, key => `${key.node}/${key.id}`, key => html`<tr>
        ${byKey(html`<td class="name">${key.key}${key.at_limit ? html`<span class="mark urgent">at the limit</span>` : nothing}</td>`)}
        ${byNode(html`<td>${nodeLink(key.node)}</td>`)}
        <td class="n">${key.partition}</td>
        ${byKey(html`<td class="n">${count(key.waiting)}</td>`)}
        <td>${messageLink(channel, key)}</td>
        <td class="name"><span class=${key.state === 'blocked' ? 'urgent' : ''}>${key.state === 'blocked' ? 'blocked' : STATES[key.state]}</span>
          <span class="soft">${key.client_id ? `to ${key.client_id}` : key.deferred_until ? html`until ${time(key.deferred_until)}` : nothing} ${key.reason}</span></td>
        <td class="n wide">${key.attempts ?? '–'}</td>
        <td class="n">${page.me.may_change && key.state === 'blocked' ? buttons(key, '') : nothing}</td></tr>`)}</table></div>
    ${value.active_keys > value.keys.length ? html`<p class="soft">These are the busiest ${value.keys.length} of ${plural(value.active_keys, unit(channel))}.</p>` : nothing}`;
}
