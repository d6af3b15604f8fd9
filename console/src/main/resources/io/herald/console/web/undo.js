// Undoing a discard. The browser tab remembers where the channels were, and offers to move them back.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {exact, plural} from './format.js';
import {ask, button} from './forms.js';
import {asSentence, call, change, isNsqdOnly, nameInput, nodeName, query, unanswered, warningsOf} from './parts.js';

const UNDO_UNKNOWN = 'Whether this can be undone is unknown.';

/** Joins what the nodes say about undoing a discard. */
export function undoText(byNode) {
  const texts = Object.entries(byNode).filter(([, answer]) => answer.undo);
  return texts.map(([node, {undo}]) => asSentence(texts.length > 1 ? `on ${nodeName(node)}, ${undo}` : undo)).join(' ') || UNDO_UNKNOWN;
}

const describe = (names, action) => call(`view/undo?${query({...names, action})}`).catch(() => ({}));

/** Explains whether, for how long and how an action, 'empty' or 'delete', can be undone. */
export async function undoNote(answer, names, action) {
  if (isNsqdOnly(answer)) return 'This cannot be undone, because nsqd retains no messages.';
  const {nodes = {}, problems = []} = await describe(names, action);
  return [undoText(nodes),
    unanswered({problems}) ? 'For the nodes that did not respond, this is unknown.' : '',
    answer.nsqds.length ? `It cannot be undone on ${answer.nsqds.join(', ')}.` : ''].filter(Boolean).join(' ');
}

const storageKey = (page, topic) => `undo ${page.me.name} ${topic}`;
const offers = (page, topic) => JSON.parse(sessionStorage.getItem(storageKey(page, topic)) ?? '[]');

const OFFERS_MAX = 5;

function store(page, topic, list) {
  sessionStorage.setItem(storageKey(page, topic), JSON.stringify(list.slice(-OFFERS_MAX)));
}

const offer = (page, topic, added) => store(page, topic, [...offers(page, topic), {...added, at: Date.now()}]);
export const withdrawAll = (page, topic) => store(page, topic, []);
const withdraw = (page, topic, {at}) => store(page, topic, offers(page, topic).filter(each => each.at !== at));

/** The first unfinished offset of channels in each partition, as the parameters of a seek. */
async function positions(topic, channels) {
  const all = [];
  for (const channel of channels) {
    const {answers} = await change('channel/seek', {dry_run: true, topic, channel, to: 'end'}).catch(() => ({answers: {}}));
    all.push(...Object.entries(answers).flatMap(([node, {partitions = []}]) =>
      partitions.map(({partition, was}) => ({channel, node, partition, to: `offset:${was}`}))));
  }
  return all;
}

/**
 * Runs a change that discards unfinished messages of channels, and offers to undo it.
 *
 * @param text says what has happened
 * @param isHeld whether the topic holds the messages, so that the channels do not move yet
 */
export async function rewindable(page, topic, channels, text, discard, isHeld = false) {
  if (page.me.guest) return discard(); // a guest may not seek
  const before = await positions(topic, channels);
  const outcome = await discard();
  const unmoved = new Set(isHeld ? [] : (await positions(topic, channels)).map(query));
  const seeks = before.filter(position => !unmoved.has(query(position)));
  if (seeks.length) offer(page, topic, {text, seeks});
  return outcome;
}

/** Like rewindable, if no channel is left afterward: a new one must start at the oldest discarded message. */
export async function recreatable(page, {topic, channel}, text, discard) {
  const {nodes = {}} = page.me.guest ? {} : await describe({topic, channel}, channel ? 'delete' : 'empty');
  const outcome = await discard();
  const starts = Object.values(nodes).map(answer => answer.from).filter(Boolean);
  const time = start => start === 'beginning' ? 0 : Date.parse(start);
  if (starts.length) offer(page, topic, {text, channel, from: starts.sort((a, b) => time(a) - time(b))[0]});
  return outcome;
}

/** The offers for a topic, or those that concern one of its channels. */
export const undoOffers = (page, topic, channel) => !page.me.may_change ? nothing : offers(page, topic)
  .filter(each => !channel || each.seeks?.some(seek => seek.channel === channel))
  .map(each => html`<div class="bar undo"><span>${each.text} on ${exact(new Date(each.at))}.</span>
    ${button('Undo', () => (each.seeks ? rewind : recreate)(page, topic, each))}
    ${button('Dismiss', () => withdraw(page, topic, each))}</div>`);

/** Leaves a partition alone that has been rewound further since, because moving it forward would discard messages. */
async function seekAll(topic, seeks, isDryRun) {
  const warnings = new Set();
  let replayed = 0;
  let isRewound = true;
  for (const seek of seeks) {
    const preview = await change('channel/seek', {dry_run: true, topic, ...seek});
    if (preview.answers[seek.node].partitions.some(({was, offset}) => was < offset)) continue;
    const outcome = isDryRun ? preview : await change('channel/seek', {topic, ...seek});
    isRewound = false;
    replayed += outcome.answers[seek.node].replayed;
    warningsOf(outcome).forEach(warning => warnings.add(asSentence(warning)));
  }
  return {replayed, isRewound, warnings: [...warnings].join(' ')};
}

async function rewind(page, topic, offered) {
  const {replayed, isRewound, warnings} = await seekAll(topic, offered.seeks, true).catch(failure => {
    throw failure.status !== 400 ? failure
      : new Error(`The discarded messages are not all stored anymore. Use Replay for those that are. (${failure.message})`);
  });
  if (isRewound) {
    withdraw(page, topic, offered);
    return {text: 'There is nothing to undo, because a replay has already gone further back.'};
  }
  const channels = new Intl.ListFormat('en').format(new Set(offered.seeks.map(seek => seek.channel)));
  ask({
    title: `Move ${channels} back`,
    text: `This redelivers ${plural(replayed, 'message')}: the discarded ones, and any later ones that are already finished, or were canceled by their ID. ${warnings}`,
    action: 'Undo',
    run: async () => {
      const done = await seekAll(topic, offered.seeks, false);
      withdraw(page, topic, offered);
      return {text: `${plural(done.replayed, 'message')} will be redelivered.`};
    }
  });
}

const recreate = (page, topic, offered) => ask({
  title: 'Create a channel for the discarded messages',
  text: `It starts at the oldest discarded message.${offered.channel ? ' The settings of the deleted channel are not restored.' : ''}`,
  fields: html`<label>Name<br>${nameInput('channel', offered.channel)}</label>`,
  action: 'Create',
  run: async ({channel}) => {
    const outcome = await change('channel/create', {topic, channel, from: offered.from});
    withdraw(page, topic, offered);
    return {outcome, text: `Channel ${channel} was created.`};
  }
});
