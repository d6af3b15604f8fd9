// One message and its timeline.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {deadLetterIn, failures} from './dead.js';
import {duration, exact, plural} from './format.js';
import {button} from './forms.js';
import {body, change, entry, path, query} from './parts.js';
import {publishAgain} from './publish.js';

export const STATES = {
  waiting: 'waiting for a consumer', fetching: 'being read for a consumer', in_flight: 'in flight',
  deferred: 'deferred', finished: 'finished', dead_lettered: 'dead-lettered',
  dead_lettering: 'being moved to the dead-letter topic', expired: 'expired before delivery', unread: 'not reached yet',
  held: 'held because the topic is paused', before_start: 'older than the channel',
  waiting_for_key: 'waiting for an earlier message with the same key', blocked: 'failed and blocking its key',
  withheld: 'withheld, because it seems expired while the clock is in doubt',
  gave_up: 'probably discarded by the client', ended: 'ended, outcome unknown', canceled: 'canceled', redriven: 'redriven',
  filtered: 'filtered out', emptied: 'emptied', skipped: 'skipped', dropped: 'dropped', lost: 'lost'
};
/** The states of a message that has failed, or was discarded unprocessed. */
const FAILED = ['dead_lettered', 'expired', 'blocked', 'gave_up', 'emptied', 'skipped', 'dropped', 'lost'];
const GOOD = /finish/;
const BAD = /time|requeue|dead|expire|block/;

export const title = page => `Message ${page.names[1]}`;
export const view = page => `message?${query({topic: page.names[0], id: page.names[1], body: 'full'})}`;

export function draw(page, data) {
  const [topic, id] = page.names;
  if (!data) return html`<h1>Message ${id}</h1>`;
  const published = new Date(data.published_at).getTime();
  const traceId = /^..-([0-9a-f]{32})-/.exec(data.headers?.traceparent)?.[1];
  const isTraced = data.channels.some(channel => channel.timeline?.length);
  return html`
    <h1>Message ${id}</h1>
    <dl class="facts">
      ${entry('Topic', html`<a href=${`topics/${path(topic)}`}>${topic}</a>`)}
      ${entry('Published', exact(new Date(data.published_at)))}
      ${entry('Partition', data.partition)} ${entry('Offset', data.offset)} ${entry('Size', `${data.size} B`)}
      ${data.publisher_client_id ? entry('Client ID', data.publisher_client_id) : nothing}
      ${data.publisher_identity ? entry('Identity', data.publisher_identity) : nothing}
      ${data.key ? entry('Key', data.key) : nothing}
      ${traceId ? entry('Trace ID', traceId) : nothing}
    </dl>
    ${failures(page, data)}
    ${data.dead_letter ? html`<p>${copy(data.dead_letter)}</p>` : nothing}
    <ol class="timeline">
      ${event({at: data.published_at, good: true, text: data.only_for ? `Redriven to ${data.only_for}` : data.published_by === 'unknown' ? 'Published' : `Published by ${data.published_by}`}, published)}
      ${data.channels.filter(channel => channel.state !== 'other_channel').flatMap(channel => steps(topic, channel)).sort((a, b) => when(a) - when(b)).map(step => event(step, published))}
    </ol>
    ${isTraced || !page.me.may_change ? nothing : html`<p class="soft">Only the last state is known, because this message was not traced.
      ${button(`Trace new messages in ${topic}`, () => trace(topic))}</p>`}
    ${data.headers ? html`<h2>Headers</h2>
    <dl class="facts">${Object.entries(data.headers).map(([name, text]) => entry(name, text))}</dl>` : nothing}
    <h2>Body</h2>
    <div class="open">${body(data)}</div>
    ${data.body_truncated || !page.me.may_change ? nothing : html`<p>${again(topic, data)}</p>`}`;
}

/** A dead letter is only an envelope, so its original message is published instead. */
function again(topic, message) {
  const letter = deadLetterIn(message);
  if (!letter) return button('Publish again', () => publishAgain(topic, message));
  const original = {key: letter.key, headers: message.headers, body: letter.body ?? letter.body_base64, body_encoding: 'body' in letter ? 'utf-8' : 'base64'};
  return button('Publish again', () => publishAgain((letter.first ?? letter).topic, original, 'the original message'));
}

const trace = async topic => ({outcome: await change('message/trace/enable', {topic}), text: `Tracing is enabled for new messages in ${topic}.`});

const when = step => step.at ? new Date(step.at).getTime() : Infinity;

/** What has happened to the message in one channel, and where it is there now. */
function steps(topic, channel) {
  const tab = ['waiting_for_key', 'blocked'].includes(channel.state) ? '?tab=keys' : '';
  const link = html`<a href=${`topics/${path(topic, channel.channel)}${tab}`}>${channel.channel}</a>`;
  const events = (channel.timeline || []).map(each => ({
    at: each.at,
    good: GOOD.test(each.event) && channel.state === 'finished',
    bad: BAD.test(each.event),
    text: html`${link}: ${each.event.replaceAll('_', ' ')}${each.client_id ? ` (${each.client_id} at ${each.remote_address})` : ''}${each.attempts > 1 ? `, attempt ${each.attempts}` : ''}`
  }));
  const isInTimeline = channel.state === 'finished' && channel.timeline?.at(-1)?.event === 'finished';
  if (!isInTimeline) {
    events.push({
      at: channel.since || channel.ended_at || (channel.finished_at !== 'unknown' && channel.finished_at) || undefined,
      good: channel.state === 'finished',
      bad: FAILED.includes(channel.state),
      text: html`${link}: ${STATES[channel.state] || channel.state}${channel.client_id ? ` (${channel.client_id} at ${channel.remote_address})` : ''}${channel.attempts ? `, ${plural(channel.attempts, 'attempt')}` : ''}${channel.deferred_until ? ` until ${exact(new Date(channel.deferred_until))}` : ''}${details(channel)}`
    });
  }
  return events;
}

const messageLink = (topic, id) => html`<a href=${`messages/${path(topic, id)}`}>${id}</a>`;

const details = ({reason, note, dead_letter: letter}) => html`
  ${reason ? html`<div>Reason: ${reason}</div>` : nothing}
  ${note ? html`<div class="soft">${note}</div>` : nothing}
  ${letter ? html`<div>Its dead letter is ${messageLink(letter.topic, letter.id)}. ${copy(letter)}</div>` : nothing}`;

/** Whether a dead letter was redriven, with a link to its copy. */
const copy = ({redriven_as: id, original_topic: topic, state = 'ended'}) => id ? html`It was redriven as ${messageLink(topic, id)}.`
  : {redriven: 'It was redriven, but its copy was not found.', ended: 'It may have been redriven, but no copy was found.'}[state] ?? 'No redrive is known.';

function event(step, published) {
  const since = step.at ? new Date(step.at).getTime() - published : undefined;
  return html`<li class=${step.good ? 'good' : step.bad ? 'bad' : ''}>
    ${step.at ? html`<time title=${step.at}>${since > 0 ? `+ ${duration(since)}` : new Date(step.at).toLocaleTimeString([], {hour12: false})}</time>` : nothing}
    ${step.text}</li>`;
}
