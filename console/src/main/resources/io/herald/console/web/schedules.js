// A topic's schedules.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {exact, zone} from './format.js';
import {ask, button, confirmed} from './forms.js';
import {call, change, cluster, filter, nodeLink, nodeName, pager, polled, query, rows, unanswered} from './parts.js';

const ROWS = 50;

const read = async topic => {
  const {nodes, problems} = await call(`view/schedules?${query({topic})}`);
  const all = Object.entries(nodes).flatMap(([node, {schedules}]) => schedules.map(each => ({...each, node})));
  return {problems, all: all.sort((a, b) => a.name < b.name ? -1 : a.name > b.name ? 1 : 0)};
};

export function schedules(page, data) {
  const [topic] = page.names;
  const {value, failure} = polled(page, 'schedules', '', () => read(topic));
  const trouble = failure?.message ?? unanswered(value);
  const warning = trouble ? html`<p class="urgent">Incomplete: ${trouble}</p>` : nothing;
  if (!value) return trouble ? warning : html`<p class="soft late">Reading the schedules…</p>`;
  const text = (page.query.filter ?? '').trim().toLowerCase();
  const matching = value.all.filter(each => each.name.toLowerCase().includes(text));
  const offset = Number(page.query.offset || 0);
  const shown = matching.slice(offset, offset + ROWS);
  return html`${warning}
    <div class="bar">${page.me.may_change ? button('Add schedule', () => edit(topic, data)) : nothing}
      ${value.all.length > ROWS || page.query.filter ? filter(page) : nothing}</div>
    ${shown.length ? table(page, data, shown) : trouble || matching.length ? nothing
      : html`<p class="soft">${text ? `No schedules match “${text}”.` : 'No schedules. A schedule publishes a message to this topic at recurring times.'}</p>`}
    ${pager(page, matching.length, shown.length, ROWS)}`;
}

/** A time as the schedule's cron expression means it, with the user's own time on hover. */
const occurrence = (at, schedule) => at
  ? html`<time datetime=${at} title=${exact(new Date(at))}>${exact(new Date(at), schedule.zone)}</time>` : '–';

function table(page, data, list) {
  const [topic] = page.names;
  const byNode = cell => cluster.hasIndependentNodes ? cell : nothing;
  return html`<div class="scroll"><table aria-label="Schedules">
    <thead><tr><th>Schedule</th>${byNode(html`<th>Node</th>`)}<th>Cron</th><th class="wide">Time zone</th><th>Next</th>
      <th class="wide">Last</th><th class="wide">Body</th><th></th></tr></thead>
    ${rows(page, 'schedules', list, each => `${each.node}/${each.name}`, each => html`<tr>
      <td class="name">${each.name}</td>
      ${byNode(html`<td>${nodeLink(each.node)}</td>`)}
      <td class="whole">${each.cron}</td>
      <td class="wide">${each.zone}</td>
      <td>${occurrence(each.next_at, each)}</td>
      <td class="wide">${occurrence(each.last_at, each)}</td>
      <td class="name wide">${each.body.length > 60 ? `${each.body.slice(0, 60)}…` : each.body}</td>
      <td class="n">${page.me.may_change ? html`${button('Run now', () => run(topic, each))}
        ${button('Edit', () => edit(topic, data, each))}
        ${button('Delete', () => remove(topic, each), {kind: 'danger'})}` : nothing}</td></tr>`)}</table></div>`;
}

/** Adds a schedule, or changes the given one. */
function edit(topic, data, known) {
  const nodes = Object.keys(data.parts).filter(node => !data.nsqds.includes(node));
  ask({
    title: known ? `Edit schedule ${known.name}` : `Add a schedule to ${topic}`,
    fields: html`
      ${known ? nothing : html`<label>Name<br><input name="name" required autocomplete="off" autofocus></label>`}
      <label>Cron expression<br><input name="cron" required autocomplete="off" placeholder="30 2 * * *" .value=${known?.cron ?? ''}></label>
      <span class="soft">minute, hour, day of month, month and day of week</span>
      <label>Time zone<br><input name="zone" required list="zones" autocomplete="off" .value=${known?.zone ?? zone()}></label>
      <datalist id="zones">${Intl.supportedValuesOf('timeZone').map(each => html`<option value=${each}></option>`)}</datalist>
      ${cluster.hasIndependentNodes && !known ? html`<label>Node (it publishes nothing while that node is down)<br><select name="node">${
        nodes.map(node => html`<option value=${node}>${nodeName(node)}</option>`)}</select></label>` : nothing}
      <label>Body<textarea name="body" required .value=${known?.body ?? ''}></textarea></label>`,
    action: 'Save',
    run: async ({body: typed, ...given}) => {
      const body = typed === known?.body.replace(/\r\n?/g, '\n') ? known.body : typed; // a text area changes line breaks
      const parameters = {topic, name: known?.name, node: known?.node, ...given};
      if (!known && (await read(topic)).all.some(each => each.name === given.name)) throw new Error(`Schedule ${given.name} already exists.`);
      const outcome = await save({...parameters, this_node: parameters.node ? true : undefined}, body);
      const [saved] = Object.values(outcome.answers)[0].schedules;
      return {outcome, text: `Schedule ${saved.name} was saved.${saved.next_at ? ` It runs next on ${exact(new Date(saved.next_at), saved.zone)}.` : ''}`};
    }
  });
}

/** A node that is registered with an nsqlookupd may have peers that the console does not know. */
const save = (parameters, body) => change('topic/schedule', parameters, {body}).catch(async rejection => {
  if (rejection.code !== 'THIS_NODE_REQUIRED') throw rejection;
  await confirmed({title: 'Store the schedule on one node', text: 'The nodes share no store, so it publishes nothing while that node is down.', action: 'Save'});
  return change('topic/schedule', {...parameters, this_node: true}, {body});
});

const run = (topic, {name, node}) => ask({
  title: `Run schedule ${name}`,
  text: `This publishes its message to ${topic} once, in addition to the scheduled times.`,
  action: 'Run',
  run: async () => ({outcome: await change('topic/schedule/run', {topic, name, node}), text: `The message of ${name} was published.`})
});

const remove = (topic, {name, node}) => ask({
  title: `Delete schedule ${name}`,
  text: 'It publishes no more messages. Those that it has published stay in the topic.',
  action: 'Delete',
  run: async () => ({outcome: await change('topic/schedule/delete', {topic, name, node}), text: `Schedule ${name} was deleted.`})
});
