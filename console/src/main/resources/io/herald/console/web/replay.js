// A channel's replay: moving it to a time, or delivering copies of selected messages.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {count, endOfSecond, exact, local, plural} from './format.js';
import {button, confirmed, form, timeInput} from './forms.js';
import {asSentence, change, contentFilter, filterInputs, filterValues, missed, query, warningsOf} from './parts.js';
import {rewindable, undoText} from './undo.js';

/** The most that a node copies for one request. */
const LIMIT = 10000;
const COUNTS = ['replayed', 'skipped', 'duplicates', 'unfinished', 'expired', 'canceled'];

/** Clicking the graph selects the time to replay from. */
export function pick(page, seconds) {
  page.state.from = local(new Date(seconds * 1000));
  page.state.preview = undefined;
  if (page.query.tab === 'replay') page.update();
  else page.go({tab: 'replay', offset: '', skip: '', sort: ''});
}

export function replay(page) {
  const {state} = page;
  state.from ??= local(new Date(Date.now() - 600e3));
  const edit = ({target}) => {
    if (target.name === 'from') state.from = target.value;
    state.preview = undefined;
    page.update();
  };
  const preview = async values => {
    state.preview = undefined;
    state.preview = {...await previewOf(page, values), place: history.state};
  };
  const shown = state.preview?.place === history.state ? state.preview : undefined; // a link resets the form
  const run = async () => {
    const result = await shown.run();
    state.preview = undefined;
    return result;
  };
  return html`
    <div @input=${edit}>${form('replay', html`
      ${timeInput('Replay from', 'from', state.from, true)} ${timeInput('until', 'to')}
      <span class="break"></span>
      ${filterInputs(page)}
      <button class="do main">Preview</button>`, preview, 'row filters')}</div>
    <p class="soft">With only a start, which you can also click in the graph, the channel moves to that time.
      With an end or a filter, it stays where it is, and gets a copy of each matching message.</p>
    ${shown ? html`<div class="bar"><span>${shown.text}</span>${shown.label ? button(shown.label, run, {kind: 'danger'}) : nothing}</div>` : nothing}`;
}

/** Runs a dry run, and returns what would happen, with the label and the action that make it happen. */
function previewOf(page, values) {
  const [topic, channel] = page.names;
  const from = new Date(values.from);
  const to = values.to && new Date(values.to);
  const filter = contentFilter({query: filterValues(values)});
  const preview = (position, start) => to || query(filter)
    ? previewCopies({topic, channel, from: position, to: to && endOfSecond(to), ...filter}, `from ${start}${to ? ` until ${exact(to)}` : ''}`)
    : previewSeek(page, {topic, channel, to: position}, start);
  return preview(from.toISOString(), exact(from)).catch(rejection => {
    if (!rejection.beforeRetained) throw rejection;
    return preview('beginning', 'the oldest stored message');
  });
}

/** Adds the counts of all nodes to those so far. */
const plus = (sofar, {answers}) => Object.fromEntries(COUNTS.map(name =>
  [name, Object.values(answers).reduce((sum, answer) => sum + (answer[name] ?? 0), sofar[name] ?? 0)]));

const notes = outcome => [...warningsOf(outcome).map(asSentence), outcome.problems.length ? `Incomplete: ${missed(outcome.problems)}` : ''];

async function previewSeek(page, target, start) {
  const outcome = await change('channel/seek', {dry_run: true, ...target});
  const {replayed, skipped} = plus({}, outcome);
  const seek = () => change('channel/seek', {...target, confirm: skipped ? true : undefined});
  const skip = async () => {
    await confirmed({
      title: `Skip ${plural(skipped, 'message')}`,
      text: `${target.channel} will not deliver them, although no consumer has finished them. ${undoText(outcome.answers)}`,
      action: `Skip ${plural(skipped, 'message')}`
    });
    return rewindable(page, target.topic, [target.channel], `Messages of ${target.channel} were skipped`, seek);
  };
  return {
    text: [seekSentence(replayed, skipped, start, warningsOf(outcome)), ...notes(outcome)].join(' '),
    label: skipped ? 'Skip them' : replayed ? 'Replay' : '',
    run: async () => {
      const moved = await (skipped ? skip() : seek());
      const done = plus({}, moved);
      return {outcome: moved, text: `${done.skipped ? `${plural(done.skipped, 'message')} skipped, and ` : ''}${plural(done.replayed, 'message')} will be redelivered.`};
    }
  };
}

const REVIVED = 'That includes any that were canceled, deferred or redriven.';

function seekSentence(replayed, skipped, start, warnings) {
  if (skipped) return `This skips ${plural(skipped, 'unfinished message')} published before ${start}${replayed ? ` and redelivers ${count(replayed)}. ${REVIVED}` : '.'}`;
  if (replayed) return `This redelivers ${plural(replayed, 'message')}, starting from ${start}. ${REVIVED}`;
  return warnings.length ? `No message since ${start} would be redelivered.` : `Nothing has been finished since ${start}, so there is nothing to replay.`;
}

/** Repeats a request until each node has reached the end of the range. A dry run ends when the user leaves. */
async function copyAll(parameters) {
  const place = history.state;
  const outcome = {answers: {}, problems: []};
  let counts = plus({}, outcome);
  for (const parts = [{}]; parts.length && (!parameters.dry_run || place === history.state);) {
    const part = await change('channel/replay', {...parameters, limit: LIMIT, ...parts.pop()}).catch(failure => {
      throw counts.replayed && !parameters.dry_run ? new Error(`${plural(counts.replayed, 'message')} replayed, then the replay failed: ${failure.message}`) : failure;
    });
    counts = plus(counts, part);
    outcome.problems.push(...part.problems);
    for (const [node, answer] of Object.entries(part.answers)) {
      outcome.answers[node] = {warnings: [...outcome.answers[node]?.warnings ?? [], ...answer.warnings ?? []]};
      if (answer.more) parts.push({node, skip: answer.next});
    }
  }
  if (parameters.dry_run && place !== history.state) throw Object.assign(new Error('The preview was canceled.'), {isCanceled: true});
  return {outcome, ...counts};
}

async function previewCopies(selection, range) {
  const {outcome, replayed, unfinished, expired, canceled} = await copyAll({dry_run: true, ...selection});
  const once = `console-${Date.now()}-${Math.random().toString(36).slice(2)}`; // a second attempt stores nothing twice
  return {
    text: [
      replayed ? `This replays ${plural(replayed, 'message')} ${range}, only to ${selection.channel}.` : `There is nothing to replay ${range}.`,
      unfinished ? `It leaves out ${plural(unfinished, 'message')} that ${selection.channel} has not finished yet.` : '',
      expired ? `It leaves out ${plural(expired, 'expired message')}.` : '',
      canceled ? `It leaves out ${plural(canceled, 'canceled message')}.` : '',
      ...notes(outcome)].join(' '),
    label: replayed ? 'Replay' : '',
    run: async () => {
      const done = await copyAll({once, ...selection});
      return {outcome: done.outcome, text: `${plural(done.replayed + done.duplicates, 'message')} replayed to ${selection.channel}.`};
    }
  };
}
