// One node.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {bytes, count, duration, rate} from './format.js';
import {ask, call, change, entry, charts, nodeName, pager, path, query} from './parts.js';

const LEVELS = ['debug', 'info', 'warn', 'error', 'fatal'];

export const title = page => nodeName(page.names[0]);
export const view = page => `node?${query({node: page.names[0], offset: page.query.offset})}`;

export function draw(page, data) {
  const name = page.names[0];
  if (!data) return html`<h1>${nodeName(name)}</h1>`;
  const {node, member, memory} = data;
  if (!node) return html`<h1>${nodeName(name)}</h1>
    <p class="failure alert">The node does not respond. Check its process and its log. If it is permanently lost, remove it on the <a href="nodes">Nodes</a> page.</p>`;
  return html`
    <div class="title"><h1>${nodeName(name)}</h1><span class="soft">${nodeName(name) === name ? '' : name} ${node.herald ? `Herald ${member?.version ?? ''}` : `nsqd ${node.version}`}</span>
      ${page.me.may_change && !page.me.limited && node.herald ? html`<div class="actions">
        <label>Log level <select @change=${event => level(page, event.target.value)}>
          ${LEVELS.map((each, i) => html`<option ?selected=${data.log_level === i + 1}>${each}</option>`)}</select></label>
        <button class="do danger" @click=${() => drain(page, name)}>Drain and stop</button></div>` : nothing}
    </div>
    <dl class="stats">
      ${entry('Published', rate(node.published_per_second))}
      ${entry('Finished', rate(node.finished_per_second))}
      ${entry('Waiting', count(node.waiting))}
      ${entry('Topics', count(node.topics))}
      ${node.herald ? entry('Connections', count(node.connections)) : nothing}
    </dl>
    ${node.herald ? charts(data.history, ['published', 'finished'], {count}) : nothing}
    <dl class="facts">
      ${entry('Health', node.health.replace('NOK - ', 'unhealthy: '))}
      ${entry('Uptime', duration(Date.now() - node.start_time * 1000))}
      ${node.disk.free_bytes ? entry('Disk free', bytes(node.disk.free_bytes)) : nothing}
      ${memory?.heap_in_use_bytes ? entry('Heap in use', `${bytes(memory.heap_in_use_bytes)} of ${bytes(memory.heap_in_use_bytes + memory.heap_idle_bytes)}`) : nothing}
      ${memory ? entry('Longest recent GC pause', `${count(memory.gc_pause_usec_100 / 1000)} ms`) : nothing}
      ${member ? entry('Partitions', count(Math.max(0, member.partitions))) : nothing}
    </dl>
    <h2>Topics on this node</h2>
    <div class="scroll"><table>
      <thead><tr><th>Topic</th><th class="n">Published</th><th class="n">Waiting</th><th class="n">Consumers</th><th class="n wide">On disk</th><th></th></tr></thead>
      <tbody>${data.topics.map(topic => html`<tr>
        <td class="name"><a href=${`topics/${path(topic.topic)}`}>${topic.topic}</a></td>
        <td class="n">${rate(topic.published_per_second)}</td><td class="n">${count(topic.waiting)}</td><td class="n">${count(topic.consumers)}</td>
        <td class="n wide">${topic.disk_bytes < 0 ? 'unknown' : bytes(topic.disk_bytes)}</td>
        <td class="n">${page.me.may_change ? html`<button class="do" title="Temporarily omit this node from lookups for the topic" @click=${() => tombstone(page, topic.topic, name)}>Tombstone</button>` : nothing}</td></tr>`)}</tbody>
    </table></div>
    ${pager(page, data.total, data.topics.length)}`;
}

const tombstone = (page, topic, node) => page.run(() => change('topic/tombstone', {topic, node}),
  {done: `Lookups for ${topic} will temporarily omit ${nodeName(node)}.`});

const level = (page, word) =>
  page.run(() => call(`do/config/log_level?${query({node: page.names[0]})}`, {method: 'PUT', body: word}), {done: `The log level is now ${word}.`});

export async function drain(page, name) {
  const given = await ask({
    title: `Stop node ${nodeName(name)}`,
    text: 'The node stops accepting messages and shuts down. Its clients move to other nodes.',
    fields: html`<label><input type="checkbox" name="until" value="empty" checked> First wait until consumers have finished all its messages</label>`,
    action: 'Drain and stop',
    dangerous: nodeName(name)
  });
  if (given) page.run(() => change('cluster/drain', {node: name, until: given.until}), {done: `Node ${nodeName(name)} is draining and will then stop.`});
}
