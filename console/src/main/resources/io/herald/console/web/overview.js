// Health alerts and cluster throughput.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {charts} from './charts.js';
import {bytes, count, duration, plural} from './format.js';
import {entry, isPartial, known, nodeLink, path, total, totalRate} from './parts.js';

export const title = () => 'Overview';
export const view = () => 'overview';

export function draw(page, data) {
  if (!data) return nothing;
  const {totals, concerns, busiest, nodes} = data;
  if (!totals.topics && !concerns.length) return empty(page);
  return html`
    <h1>${data.cluster}</h1>
    ${concerns.length
      ? html`<ul class="concerns">${concerns.map(each => html`<li>
          <a class=${each.urgent ? 'urgent' : ''} href=${each.path}>${each.text}</a></li>`)}</ul>`
      : html`<p class="well">No problems found.</p>`}
    <dl class="stats">
      ${entry('Published', totalRate(totals.published_per_second))}
      ${entry('Finished', totalRate(totals.finished_per_second))}
      ${entry('Waiting', total(totals.waiting))}
      ${entry('In flight', total(totals.in_flight))}
      ${entry('Deferred', total(totals.deferred))}
      ${entry('Consumers', total(totals.consumers))}
    </dl>
    ${charts(data.history, ['published', 'finished'], {count})}
    <div class="columns">
      <section>
        <h2>Busiest topics</h2>
        ${busiest.length ? html`<table>
          <thead><tr><th>Topic</th><th class="n">Published</th><th class="n">Finished</th><th class="n">Waiting</th></tr></thead>
          <tbody>${busiest.map(topic => html`<tr>
            <td class="name"><a href=${`topics/${path(topic.topic)}`}>${topic.topic}</a></td>
            <td class="n">${totalRate(topic.published_per_second)}</td>
            <td class="n">${totalRate(topic.finished_per_second)}</td>
            <td class="n">${total(topic.waiting)}</td></tr>`)}</tbody></table>`
          : html`<p class="soft">No traffic ${isPartial() || totals.published_per_second < 0 ? 'is known' : 'right now'}.</p>`}
        <p><a href="topics">${data.problems.length ? 'Topics' : `All ${plural(totals.topics, 'topic')}`}</a></p>
      </section>
      <section>
        <h2>Nodes</h2>
        ${nodeTable(nodes, data.silent)}
      </section>
    </div>`;
}

/** The nodes with their load statistics, and the members that do not respond. */
const nodeTable = (nodes, silent) => html`<table>
  <thead><tr><th>Node</th><th class="n">Published</th><th class="n">Waiting</th><th class="n wide">Connections</th><th class="n">Disk free</th><th class="n wide">Uptime</th></tr></thead>
  <tbody>${nodes.map(node => html`<tr>
    <td class="name">${nodeLink(node.node)}${node.herald ? nothing : html`<span class="soft"> nsqd ${node.version}</span>`}</td>
    <td class="n">${totalRate(node.published_per_second, node.node)}</td>
    <td class="n">${total(node.waiting, node.node)}</td>
    <td class="n wide">${known(node.connections)}</td>
    <td class="n ${node.disk.free_bytes < 2 * node.disk.min_free_bytes ? 'urgent' : ''}">${node.disk.free_bytes ? bytes(node.disk.free_bytes) : '–'}</td>
    <td class="n wide">${duration(Date.now() - node.start_time * 1000)}</td></tr>`)}
    ${silent.map(member => html`<tr>
    <td class="name">${member.name || member.address}</td>
    <td class="urgent" colspan="5">${member.status}</td></tr>`)}</tbody></table>`;

/** A new node shows how to publish the first message. */
function empty(page) {
  if (page.me.limited) return html`<h1>No topics</h1><p>You do not have access to any topics.</p>`;
  const [host, port] = [location.hostname, page.me.node.split(':').pop()];
  return html`<h1>No topics yet</h1>
    <p>Publish your first message and read it back:</p>
    <pre class="shell">curl -d 'hello world' 'http://${host}:${port}/pub?topic=greetings'
curl 'http://${host}:${port}/message/search?topic=greetings'</pre>
    ${page.me.tcp_port ? html`<p>Or use any NSQ client: producers connect to port ${page.me.tcp_port}${
      page.me.lookup_port ? `, and consumers look up topics on port ${page.me.lookup_port}` : ', and so do consumers'}.</p>` : nothing}`;
}
