// The connections of publishers and consumers on all nodes.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {count, rate} from './format.js';
import {ask, button} from './forms.js';
import {change, filter, nodeLink, path, problems, query, rows, time} from './parts.js';

export const title = () => 'Connections';
export const view = page => `connections?${query({filter: page.query.filter, topic: page.query.topic})}`;

export function draw(page, data) {
  const {topic} = page.query;
  return html`<div class="title"><h1>Connections${topic ? ` of ${topic}` : ''}</h1>${filter(page)}</div>
    ${problems(data?.problems)}
    ${!data ? nothing : data.connections.length ? html`<div class="scroll"><table>
      <thead><tr><th>Client</th><th class="wide">Topics</th><th class="wide">Address</th><th class="wide">Node</th><th class="wide">TLS</th>
        <th class="n" title="Messages published per second">In</th><th class="n" title="Messages delivered per second">Out</th>
        <th class="n wide">Connected</th>${page.me.may_change ? html`<th aria-label="Actions"></th>` : nothing}</tr></thead>
      ${rows(page, 'connections', data.connections, each => `${each.node}/${each.id}`, each => row(page, each))}</table></div>
      ${data.total > data.connections.length ? html`<p class="soft">These are the busiest ${data.connections.length} of ${count(data.total)}. Use the filter to find others.</p>` : nothing}`
      : html`<p class="soft">No connections${page.query.filter ? ` match “${page.query.filter}”` : ''}${data.problems.length ? ' on the nodes that responded' : ''}.</p>`}
    <p class="soft">An HTTP connection is listed once it has published or consumed, and only while it stays open.</p>`;
}

function row(page, each) {
  const tls = each.tls ? each.tls_version : 'no';
  return html`<tr>
    <td class="name">${each.client_id}${each.identity ? html` as <b>${each.identity}</b>` : nothing}
      <span class="soft">${[each.protocol.toUpperCase(), each.user_agent].filter(Boolean).join(', ')}</span>
      <div class="narrow">${topics(each)}<span class="soft">${each.remote_address}, ${each.tls ? tls : 'no TLS'}</span></div></td>
    <td class="name wide">${topics(each)}</td>
    <td class="wide">${each.remote_address}</td>
    <td class="wide">${nodeLink(each.node)}</td>
    <td class="wide" title=${each.tls_cipher_suite ?? nothing}>${tls}</td>
    <td class="n">${each.traffic ? rate(each.traffic.published_per_second) : '–'}</td>
    <td class="n">${each.traffic ? rate(each.traffic.delivered_per_second) : '–'}</td>
    <td class="n wide">${time(each.connected_at)}</td>
    ${page.me.may_change ? html`<td class="n">${button('Close', () => close(each))}</td>` : nothing}</tr>`;
}

const link = (...names) => html`<a href=${`topics/${path(...names)}`}>${names.join('/')}</a>`;

const topics = each => html`
  ${each.publishes_to.length ? html`<div>publishes to ${each.publishes_to.map((name, i) => html`${i ? ', ' : ''}${link(name)}`)}</div>` : nothing}
  ${each.topic ? html`<div>consumes ${link(each.topic, each.channel)}</div>` : nothing}
  ${each.has_more_topics ? html`<div class="soft">uses more topics</div>` : nothing}`;

const close = ({id, node, client_id: client, remote_address: address}) => ask({
  title: `Close the connection of ${client}`,
  text: `The client at ${address} will probably reconnect. Its messages in flight are delivered again, and publishes that it has no reply for may or may not be stored.`,
  action: 'Close the connection',
  run: async () => ({outcome: await change('connection/close', {id, node}), text: `The connection of ${client} was closed.`})
});
