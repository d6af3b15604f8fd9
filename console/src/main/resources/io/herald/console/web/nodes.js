// All nodes of the cluster, and nsqds that have registered.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {count} from './format.js';
import {ask, change, path} from './parts.js';
import {nodeTable} from './overview.js';

export const title = () => 'Nodes';
export const view = () => 'nodes';

export function draw(page, data) {
  if (!data) return nothing;
  const shown = new Set(data.nodes.map(node => node.node));
  const missing = data.members.filter(member => !shown.has(member.http_address));
  const replicated = data.members.some(member => member.replicas.length);
  return html`<h1>Nodes</h1>
    <div class="scroll">${nodeTable(data.nodes)}</div>
    ${missing.length ? html`<h2>Missing</h2><div class="scroll"><table>
      <thead><tr><th>Name</th><th>Node</th><th>Status</th><th></th></tr></thead>
      <tbody>${missing.map(member => html`<tr>
        <td class="name urgent">${member.name}</td><td>${member.http_address || member.address}</td>
        <td class="urgent">${statusLabel(member)}</td>
        <td class="n">${page.me.may_change && !page.me.limited && !member.reachable ? html`<button class="do danger" @click=${() => forget(page, member)}>Forget</button>` : nothing}</td></tr>`)}</tbody></table></div>` : nothing}
    ${data.members.length > 1 ? html`<h2>Cluster ${data.cluster}</h2><div class="scroll"><table>
      <thead><tr><th>Name</th><th>Node</th><th>Status</th><th class="n">Partitions</th><th class="n">Load</th>${replicated ? html`<th class="n">In sync</th>` : nothing}<th class="wide">Version</th></tr></thead>
      <tbody>${data.members.map(member => html`<tr>
        <td>${member.name}</td>
        <td class="name">${shown.has(member.http_address) ? html`<a href=${`nodes/${path(member.http_address)}`}>${member.http_address}</a>` : member.http_address || member.address}</td>
        <td class=${member.reachable ? '' : 'urgent'}>${statusLabel(member)}</td>
        <td class="n">${member.partitions < 0 ? '–' : count(member.partitions)}</td>
        <td class="n">${member.load < 0 ? '–' : count(member.load)}</td>
        ${replicated ? syncCell(member.reachable && member.replicas.length > 0 && member.replicas.every(replica => replica.in_sync)) : nothing}
        <td class="wide">${member.version}</td></tr>`)}</tbody></table></div>` : nothing}
    ${replicated ? replicaTable(data.members) : nothing}`;
}

const statusLabel = member => member.reachable ? member.status
  : member.status === 'lost' ? 'crashed or cut off' : 'unreachable';

const syncCell = inSync => html`<td class=${inSync ? 'n' : 'n urgent'}>${inSync ? 'yes' : 'no'}</td>`;

/** The replicas of reachable nodes, by Raft group. Reports from unreachable nodes are stale. */
function replicaTable(members) {
  const name = address => members.find(member => member.address === address)?.name || address;
  const replicas = members.filter(member => member.reachable)
    .flatMap(member => member.replicas.map(replica => ({...replica, node: name(member.address)})))
    .sort((one, other) => one.group - other.group);
  return html`<h2>Raft groups</h2><div class="scroll"><table>
    <thead><tr><th class="n">Group</th><th>Node</th><th>Role</th><th>Leader</th><th class="n">Term</th><th class="n">Commit index</th><th class="n">Lag (entries)</th><th class="n">Elections</th><th class="n">In sync</th></tr></thead>
    <tbody>${replicas.map(replica => html`<tr>
      <td class="n">${replica.group}</td><td>${replica.node}</td><td>${replica.role}</td>
      <td class=${replica.leader ? '' : 'urgent'}>${replica.leader ? name(replica.leader) : 'none'}</td>
      <td class="n">${replica.term}</td><td class="n">${replica.commit_index < 0 ? '–' : replica.commit_index}</td>
      <td class="n">${count(replica.lag)}</td><td class="n">${count(replica.elections)}</td>
      ${syncCell(replica.in_sync)}</tr>`)}</tbody></table></div>`;
}

async function forget(page, member) {
  const name = member.name || member.address;
  const sure = await ask({
    title: `Forget node ${name}`,
    text: 'The node is removed from all lists, and reappears if it ever comes back. The messages on its disk are not deleted.',
    action: 'Forget',
    dangerous: name
  });
  if (sure) page.run(() => change('cluster/forget', {node: member.address || name}));
}
