// All topics: filtered and sorted by the server, so that thousands cost no more than fifty.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {repeat} from './lib/lit-html/directives/repeat.js';
import {spans, spark} from './charts.js';
import {age, bytes, count} from './format.js';
import {ask, button} from './forms.js';
import {change, consumers, filter, linked, nameInput, nodeName, pager, path, query, requireNew, rows, sorter, total, totalRate} from './parts.js';

export const title = () => 'Topics';
export const view = page => `topics?${query({...page.query, sort: page.query.sort || 'topic'})}`;

export function draw(page, data) {
  page.sorting.sort ||= 'topic';
  page.state.unfolded ||= new Set();
  return html`
    <div class="title"><h1>Topics</h1>
      ${filter(page)}
      ${page.me.may_change ? html`<div class="actions">${button('Create topic', create)}</div>` : nothing}
    </div>
    ${data ? [table(page, data), unseen(page, data.unseen, data.unseen_total)] : nothing}`;
}

/** Topics on unresponsive nodes, and leftover topic names. */
const unseen = (page, list, all) => list.length ? html`
  <h2>Topics without statistics</h2>
  <div class="scroll"><table>
    ${rows(page, 'unseen', list, each => each.topic, each => html`<tr>
      <td class="name">${each.topic}</td>
      <td class="soft">${each.nodes.length ? `on ${each.nodes.map(nodeName).join(', ')} (not responding)` : 'no longer on any node'}</td>
      <td class="n">${!each.nodes.length && page.me.may_change
        ? button('Delete', () => removeName(each.topic), {kind: 'danger'})
        : nothing}</td></tr>`)}</table></div>
  ${all > list.length ? html`<p class="soft">${list.length} of ${count(all)}. Use the filter to find the others.</p>` : nothing}` : nothing;

function table(page, data) {
  if (!data.rows.length) {
    if (data.total) return pager(page, data.total, 0);
    if (data.problems.length) return html`<p class="urgent">Topics may be missing from this list.</p>`;
    if (data.unseen.length) return nothing;
    return html`<p class="soft">${page.query.filter ? `No topics match “${page.query.filter}”.` : 'No topics yet. A topic is created when you first publish to it.'}</p>`;
  }
  const lines = new Map(data.history.series.map(each => [each.topic, each.published]));
  return html`
    <div class="scroll"><table>
      <thead><tr>
        ${sorter(page, 'topic', 'Topic', {text: true})}
        <th class="wide">${spans()}</th>
        ${sorter(page, 'published', 'Published')}
        ${sorter(page, 'finished', 'Finished', {wide: true})}
        ${sorter(page, 'waiting', 'Waiting')}
        ${sorter(page, 'in_flight', 'In flight', {wide: true})}
        ${sorter(page, 'deferred', 'Deferred', {wide: true})}
        ${sorter(page, 'oldest', 'Oldest', {wide: true})}
        ${sorter(page, 'consumers', 'Consumers')}
        ${sorter(page, 'size', data.rows.some(row => row.disk_bytes < 0) ? 'Uncompressed' : 'On disk', {wide: page.sorting.sort !== 'size'})}
      </tr></thead>
      <tbody>${repeat(data.rows, row => row.topic, row => [topicRow(page, row, lines.get(row.topic)), page.state.unfolded.has(row.topic) ? row.channels.map(channelRow) : nothing])}</tbody>
    </table></div>
    ${pager(page, data.total, data.rows.length)}`;
}

function topicRow(page, row, published) {
  const isOpen = page.state.unfolded.has(row.topic);
  const fold = () => {
    page.state.unfolded[isOpen ? 'delete' : 'add'](row.topic);
    page.update();
  };
  return line(row, row.published_per_second, {
    fold: row.channels.length
      ? html`<button class="fold" aria-expanded=${isOpen} aria-label="Channels of ${row.topic}" @click=${fold}>${isOpen ? '▾' : '▸'}</button>`
      : html`<span class="fold"></span>`,
    hour: spark(published),
    isBySize: page.sorting.sort === 'size',
    stored: row.disk_bytes < 0 ? html`<span title="The size on disk is not known with Cassandra">${bytes(row.stored_bytes)}</span>` : bytes(row.disk_bytes)
  });
}

const channelRow = row => line(row, row.received_per_second, {});

/** A topic, or one of its channels. */
const line = (row, incoming, {fold = nothing, hour = nothing, stored = nothing, isBySize = false}) => html`<tr class=${row.channel ? 'inner' : ''}>
  <td class="name">${fold}${linked(row)}</td>
  <td class="wide">${hour}</td>
  <td class="n">${totalRate(incoming)}</td>
  <td class="n wide">${totalRate(row.finished_per_second)}</td>
  <td class="n">${total(row.waiting)}</td>
  <td class="n wide">${total(row.in_flight)}</td>
  <td class="n wide">${total(row.deferred)}</td>
  <td class="n wide">${age(row.oldest_at)}</td>
  ${consumers(row)}
  <td class="n ${isBySize ? '' : 'wide'}">${stored}</td></tr>`;

const removeName = topic => ask({
  title: `Delete topic ${topic}`,
  text: 'No known node has it, so only its name is removed.',
  action: 'Delete',
  run: async () => ({outcome: await change('topic/delete', {topic, name_only: true}), text: `Topic ${topic} was deleted.`})
});

const create = () => ask({
  title: 'Create a topic',
  action: 'Create',
  fields: html`
    <label>Name<br>${nameInput('topic')}</label>
    <label>Partitions<br><input name="partition_num" type="number" min="1" max="1024" value="1"></label>
    <label><input type="checkbox" name="ordered" value="true"> Ordered (by default, its channels deliver one message per partition at a time)</label>`,
  run: async given => {
    await requireNew({topic: given.topic});
    return {outcome: await change('topic/create', given), text: `Topic ${given.topic} was created.`, next: `topics/${path(given.topic)}`};
  }
});
