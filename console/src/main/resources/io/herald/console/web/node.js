// One node.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {live} from './lib/lit-html/directives/live.js';
import {charts} from './charts.js';
import {bytes, count, duration} from './format.js';
import {ask, button, perform} from './forms.js';
import {actionsFor, drain} from './nodes.js';
import {call, change, entry, known, nodeName, pager, path, polled, query, rows, total, totalRate} from './parts.js';

const LEVELS = ['debug', 'info', 'warn', 'error', 'fatal'];

export const title = page => nodeName(page.names[0]);
export const view = page => `node?${query({node: page.names[0], offset: page.query.offset})}`;

export function draw(page, data) {
  const name = page.names[0];
  if (!data) return html`<h1>${nodeName(name)}</h1>`;
  const {node, member, memory} = data;
  if (!node) return absent(page, name);
  return html`
    <div class="title"><h1>${nodeName(name)}</h1><span class="soft">${nodeName(name) === name ? '' : name} ${node.herald ? `Herald ${member?.version ?? ''}` : `nsqd ${node.version}`}</span>
      ${page.me.may_change && !page.me.limited && node.herald ? html`<div class="actions">
        <label>Log level <select @change=${event => level(name, event.target, event.target.value)}>
          ${LEVELS.map((each, i) => html`<option .selected=${live(data.log_level === i + 1)}>${each}</option>`)}</select></label>
        ${button('Drain and stop', () => drain(name), {kind: 'danger'})}</div>` : nothing}
    </div>
    <dl class="stats">
      ${entry('Published', totalRate(node.published_per_second, name))}
      ${entry('Finished', totalRate(node.finished_per_second, name))}
      ${entry('Waiting', total(node.waiting, name))}
      ${entry('Topics', total(node.topics, name))}
      ${node.herald ? entry('Connections', known(node.connections)) : nothing}
    </dl>
    ${node.herald ? charts(data.history, ['published', 'finished'], {count}) : nothing}
    <dl class="facts">
      ${entry('Health', node.health.replace('NOK - ', 'unhealthy: '))}
      ${entry('Uptime', duration(Date.now() - node.start_time * 1000))}
      ${node.disk.free_bytes ? entry('Disk free', bytes(node.disk.free_bytes)) : nothing}
      ${memory?.heap_in_use_bytes ? entry('Heap in use', `${bytes(memory.heap_in_use_bytes)} of ${bytes(memory.heap_in_use_bytes + memory.heap_idle_bytes)}`) : nothing}
      ${memory ? entry('Longest recent GC pause', `${count(memory.gc_pause_usec_100 / 1000)} ms`) : nothing}
      ${member ? entry('Partitions', known(member.partitions)) : nothing}
    </dl>
    <h2>Topics on this node</h2>
    <div class="scroll"><table>
      <thead><tr><th>Topic</th><th class="n">Published</th><th class="n">Waiting</th><th class="n">Consumers</th><th class="n wide">On disk</th><th></th></tr></thead>
      ${rows(page, 'topics', data.topics, topic => topic.topic, topic => html`<tr>
        <td class="name"><a href=${`topics/${path(topic.topic)}`}>${topic.topic}</a></td>
        <td class="n">${totalRate(topic.published_per_second, name)}</td><td class="n">${total(topic.waiting, name)}</td><td class="n">${total(topic.consumers, name)}</td>
        <td class="n wide">${topic.disk_bytes < 0 ? 'unknown' : bytes(topic.disk_bytes)}</td>
        <td class="n">${page.me.may_change ? button('Tombstone', () => tombstone(topic.topic, name), {title: 'Temporarily omit this node from lookups for the topic'}) : nothing}</td></tr>`)}
    </table></div>
    ${pager(page, data.total, data.topics.length)}`;
}

const tombstone = (topic, node) => ask({
  title: `Hide ${topic} on ${nodeName(node)}`,
  text: `Lookups for ${topic} will temporarily omit ${nodeName(node)}, so messages there may wait longer. Connected consumers stay connected.`,
  action: 'Tombstone',
  run: async () => ({outcome: await change('topic/tombstone', {topic, node}), text: `Lookups for ${topic} will temporarily omit ${nodeName(node)}.`})
});

const level = (node, select, word) => perform(select, async () => ({
  outcome: await change('config/log_level', {node}, {method: 'PUT', body: word}), text: `The log level is now ${word}.`
}));

/** A node that does not respond, with what can be done about it. */
function absent(page, name) {
  const {value} = polled(page, 'nodes', '', () => call('view/nodes'));
  return html`<h1>${nodeName(name)}</h1>
    <p class="failure alert">The node does not respond. Check its process and its log.</p>
    <div class="bar">${value && page.me.may_change && !page.me.limited ? actionsFor(value, name) : nothing}</div>
    <p><a href="nodes">All nodes</a></p>`;
}
