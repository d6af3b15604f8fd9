// Dead letters: a channel's list, grouped by reason, and the details on a message's page.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {live} from './lib/lit-html/directives/live.js';
import {count, plural} from './format.js';
import {ask, button} from './forms.js';
import {call, change, contentFilter, entry, filterForm, messages, path, polled, query, rows, time, unanswered} from './parts.js';

/** The most that a node redrives for one request. */
const LIMIT = 10000;
/** The most IDs that a node accepts in one request. */
const IDS_MAX = 100;
const REASONS_SHOWN = 10;

/** Sends redrive requests one by one, and adds up the responses of all nodes. */
async function send(names, filters) {
  const sum = {redriven: 0, more: false, problems: []};
  for (const filter of filters) {
    const outcome = await change('channel/redrive', {...names, limit: LIMIT, ...filter}).catch(failure => {
      throw sum.redriven ? new Error(`${plural(sum.redriven, 'message')} redriven, then the redrive failed: ${failure.message}`) : failure;
    });
    for (const answer of Object.values(outcome.answers)) {
      sum.redriven += answer.redriven;
      sum.more ||= answer.more;
    }
    sum.problems.push(...outcome.problems);
  }
  return sum;
}

async function redrive(names, filters) {
  const outcome = await send(names, filters);
  return {outcome, text: outcome.redriven
    ? `${plural(outcome.redriven, 'message')} redriven to ${names.channel}.${outcome.more ? ' More remain.' : ''}`
    : 'Nothing was redriven. The dead letters are already gone, or a consumer of the dead-letter topic has them.'};
}

/** Selects dead letters by ID, per node, because independent nodes can assign the same ID. */
const byId = letters => [...new Set(letters.map(letter => letter.node))].flatMap(node => {
  const ids = letters.filter(letter => letter.node === node).map(letter => letter.dead_letter_id);
  return Array.from({length: Math.ceil(ids.length / IDS_MAX)}, (_, i) => ({node, id: ids.slice(i * IDS_MAX, (i + 1) * IDS_MAX)}));
});

const idOf = letter => `${letter.node}/${letter.dead_letter_id}`;
const chosenGroups = (counts, chosen) => counts.reasons.filter(group => chosen.reasons.has(group.reason));
const isInGroups = (letter, groups) => groups.some(({reason}) => reason === letter.reason || reason === letter.reason_shape);
const reasonText = reason => reason || '(no reason)';

/** The number of dead letters that have not been redriven or discarded, for a channel's header. */
export function deadLetterCount(page, {topic, channel, dead_lettered: ever}) {
  if (!page.me.may_read) return entry('Dead-lettered', count(ever));
  const {state} = page;
  const names = query({topic, channel});
  const read = async () => { // counting reads them all, so it is repeated only after a change
    const {total} = await call(`view/peek?state=dead&limit=1&body=none&${names}`);
    const version = `${ever}/${total}`;
    if (state.counted?.version !== version || unanswered(state.counted)) state.counted = {...await call(`view/reasons?${names}`), version};
  };
  if ((ever || page.query.tab === 'dead') && !state.isCountDenied) {
    state.isCountDenied = polled(page, 'count', '', read).failure?.status === 403;
  }
  const {counted} = state;
  const text = counted ? `${count(counted.total)}${counted.complete && !unanswered(counted) ? '' : '+'}` : ever ? '–' : '0';
  return entry('Dead letters', html`<a class=${counted?.total ? 'urgent' : ''} href=${`topics/${path(topic, channel)}?tab=dead`}
    title=${`${plural(ever, 'message')} dead-lettered since the channel was created`}>${text}</a>`);
}

/** A channel's dead letters. */
export const deadLetters = page => html`${filterForm(page)}${matching(page)}`;

function matching(page) {
  const [topic, channel] = page.names;
  const filter = contentFilter(page);
  const names = {topic, channel, ...filter}; // the same for the counts, the list and every redrive
  const {reason, skip} = page.query;
  const only = reason === undefined ? [] : [reason];
  const target = `view/peek?state=dead&${query({...names, reason: only, skip})}`;
  const counts = polled(page, 'reasons', query(filter), () => call(`view/reasons?${query(names)}`));
  const listed = polled(page, 'list', target, () => call(target));
  const trouble = (counts.failure ?? listed.failure)?.message ?? unanswered(counts.value);
  const warning = trouble ? html`<p class="urgent">Incomplete: ${trouble}</p>` : nothing;
  if (!counts.value) return trouble ? warning : html`<p class="soft late">Reading the dead letters…</p>`;
  if (!counts.value.total && counts.value.complete) {
    if (trouble) return warning;
    if (query(filter)) return html`<p class="soft">No dead letters match.</p>`;
    return html`<p class="soft">No dead letters. A message is dead-lettered when it reaches max-attempts, or when a consumer requests it.</p>`;
  }
  const tab = changes => `topics/${path(topic, channel)}?${query({tab: 'dead', ...filter, reason: only, ...changes})}`;
  // The selection spans the pages of the list. A redrive applies the filter, so another filter starts a new selection.
  if (page.state.chosen?.filter !== query(filter)) page.state.chosen = {filter: query(filter), reasons: new Map(), letters: new Map()};
  const {chosen} = page.state;
  return html`${warning}
    ${page.me.may_change ? actions(page, names, counts.value, chosen, only) : nothing}
    ${reasons(page, counts.value, chosen, tab)}
    <h2>${only.length ? html`Messages with the reason “${reasonText(reason)}” <a class="plain" href=${tab({reason: []})}>Show all reasons</a>` : 'Messages'}</h2>
    ${listed.value ? letters(page, names, listed.value, chosen, counts.value, tab) : nothing}`;
}

/** Adds an item to a selection, or removes it. */
function checkbox(page, label, selection, key, item, isImplied = false) {
  const toggle = event => {
    if (event.target.checked) selection.set(key, item);
    else selection.delete(key);
    page.update();
  };
  return page.me.may_change
    ? html`<input type="checkbox" aria-label=${label} .checked=${live(isImplied || selection.has(key))} ?disabled=${isImplied} @change=${toggle}>` : nothing;
}

function actions(page, names, counts, chosen, only) {
  const groups = chosenGroups(counts, chosen);
  const singles = [...chosen.letters.values()].filter(letter => !isInGroups(letter, groups));
  const selected = groups.reduce((sum, group) => sum + group.count, singles.length);
  const redriveAndClear = async filters => {
    const result = await redrive(names, filters);
    page.state.chosen = undefined;
    return result;
  };
  const confirm = (total, isExact, filters, one) => ask({
    title: `Redrive ${isExact ? '' : 'at least '}${plural(total, 'message')} to ${names.channel}`,
    text: `${total > LIMIT ? `One redrive moves at most ${count(LIMIT)} messages per node${groups.length > 1 ? ' and reason' : ''}. ` : ''
    }They will be delivered immediately. To test your consumers first, redrive only one; it returns here if it fails again.`,
    first: 'Redrive only one',
    action: 'Redrive',
    run: async ({first}) => redriveAndClear(first ? await one() : filters)
  });
  const oldest = reason => async () => byId((await call(`view/peek?state=dead&${query({...names, reason, limit: 1})}`)).messages.slice(0, 1));
  const redriveSelected = () => {
    const filters = [...byId(singles), ...groups.map(group => ({reason: [group.reason]}))];
    return selected === 1 && !groups.length ? redriveAndClear(filters)
      : confirm(selected, counts.complete || !groups.length, filters, singles.length ? () => byId(singles.slice(0, 1)) : oldest([groups[0].reason]));
  };
  const redriveAll = async () => {
    const all = only.length ? await call(`view/reasons?${query({...names, reason: only})}`) : counts;
    confirm(all.total, all.complete && !unanswered(all), [{reason: only}], oldest(only));
  };
  return html`<div class="bar">
    ${button(`Redrive ${selected ? `${count(selected)} ` : ''}selected`, redriveSelected, {kind: selected ? 'main' : '', disabled: !selected})}
    ${button(`Redrive all ${only.length || query(contentFilter(page)) ? 'matching ' : ''}to ${names.channel}`, redriveAll)}
    <span class="soft">Select whole reasons or single messages.</span></div>`;
}

function reasons(page, counts, chosen, tab) {
  const shown = page.state.showsAllReasons ? counts.reasons : counts.reasons.slice(0, REASONS_SHOWN);
  const showAll = () => {
    page.state.showsAllReasons = true;
    page.update();
  };
  return html`<table class="reasons">
    <thead><tr><th>Reason</th><th class="n">Messages</th><th class="n">Latest</th></tr></thead>
    ${rows(page, 'reasons', shown, group => group.reason, ({reason, count: n, last_at}) => html`<tr>
      <td class="name">${checkbox(page, `Select reason ${reasonText(reason)}`, chosen.reasons, reason, reason)}<a href=${tab({reason: [reason]})}
        aria-current=${page.query.reason === reason ? 'true' : nothing}>${reasonText(reason)}</a></td>
      <td class="n">${count(n)}</td>
      <td class="n">${time(last_at)}</td></tr>`)}</table>
    ${shown.length < counts.reasons.length ? html`<p><button class="do" @click=${showAll}>Show ${plural(counts.reasons.length - shown.length, 'more reason')}</button></p>` : nothing}
    ${counts.other ? html`<p class="soft">There are too many distinct reasons to list. Not shown: ${plural(counts.other, 'message')}.</p>` : nothing}
    ${counts.complete ? nothing : html`<p class="notice">These counts cover only the oldest ${plural(counts.total, 'dead letter')}.</p>`}`;
}

function letters(page, names, {messages: list, skip, next}, chosen, counts, tab) {
  const redriveOne = async letter => {
    const result = await redrive(names, byId([letter]));
    chosen.letters.delete(idOf(letter));
    return result;
  };
  return html`
    ${list.length ? messages(page, names.topic, list, {
      before: letter => checkbox(page, `Select message ${letter.id}`, chosen.letters, idOf(letter), letter, isInGroups(letter, chosenGroups(counts, chosen))),
      link: letter => `messages/${path(counts.dead_letter_topic, letter.dead_letter_id)}`, // the original may no longer be retained
      where: ['Dead-lettered', letter => html`${time(letter.dead_lettered_at)} <span class="soft">${reasonText(letter.reason)}, ${plural(letter.attempts, 'attempt')}</span>`],
      more: letter => page.me.may_change ? button('Redrive', () => redriveOne(letter)) : nothing
    }) : html`<p class="soft">${next ? 'None in this part of the dead-letter topic.' : 'No more messages.'}</p>`}
    ${skip || next ? html`<div class="pages">
      ${skip ? html`<a class="do" href=${tab({})}>First page</a>` : nothing}
      ${next ? html`<a class="do" href=${tab({skip: next})}>Next</a>` : nothing}</div>` : nothing}`;
}

/** Why a message was dead-lettered, on the page of the original message or of the dead letter. */
export function failures(page, message) {
  const own = deadLetterIn(message);
  return [
    own ? ownFailure(page, message, own) : nothing,
    message.channels.filter(each => each.state === 'dead_lettered').map(each => channelFailure(page, message, each.channel))
  ];
}

/** The body of a dead letter. Clients can imitate one, but their messages have a publisher. */
export function deadLetterIn(message) {
  if (message.published_by !== 'unknown' || message.only_for) return undefined;
  try {
    const letter = JSON.parse(message.body);
    return ['topic', 'channel', 'id', 'reason', 'at'].every(field => typeof letter[field] === 'string') ? letter : undefined;
  } catch {
    return undefined;
  }
}

function ownFailure(page, message, letter) {
  const {topic, channel} = letter;
  const state = message.channels.find(each => each.channel === 'redrive')?.state;
  const isGone = !UNFINISHED.includes(state);
  return failure(page, {topic, channel}, {...letter, dead_lettered_at: letter.at, node: message.node, dead_letter_id: message.id},
    isGone ? GONE : '', entry('Original', html`<a href=${`messages/${path(topic, letter.id)}`}>${letter.id}</a>`));
}

function channelFailure(page, message, channel) {
  const names = {topic: message.topic, channel};
  const poll = polled(page, `letter ${channel}`, '', () => call(`view/peek?state=dead&${query({...names, id: message.id, limit: 1})}`));
  if (!poll.value && !poll.failure) return nothing;
  const waiting = poll.value?.messages.find(letter => letter.timestamp === message.timestamp);
  poll.letter = waiting ?? poll.letter; // keep showing the reason after a redrive
  return failure(page, names, poll.letter, waiting ? '' : whyNotFound(poll), nothing);
}

function whyNotFound(poll) {
  const trouble = poll.failure?.message ?? unanswered(poll.value);
  if (trouble) return `The dead letter cannot be read: ${trouble}`;
  return poll.value.next ? 'The dead letter is not among the oldest ones, which are all that this page searches.' : GONE;
}

const UNFINISHED = ['held', 'unread', 'waiting', 'waiting_for_key', 'withheld', 'blocked', 'fetching', 'in_flight', 'deferred', 'dead_lettering'];
const GONE = 'The dead letter has been redriven or discarded.';

/** @param note why it cannot be redriven; empty if it can */
const failure = (page, names, letter, note, more) => html`<section class="failure">
  <h2>Dead-lettered in <a href=${`topics/${path(names.topic, names.channel)}?tab=dead`}>${names.topic}/${names.channel}</a></h2>
  ${letter ? html`<dl class="facts">
    ${entry('Reason', reasonText(letter.reason))} ${entry('Attempts', count(letter.attempts))} ${entry('At', time(letter.dead_lettered_at))} ${more}
  </dl>` : nothing}
  ${note ? html`<p class="soft">${note}</p>` : page.me.may_change
    ? html`<p>${button(`Redrive to ${names.channel}`, () => redrive(names, byId([letter])), {kind: 'main'})}</p>` : nothing}
</section>`;
