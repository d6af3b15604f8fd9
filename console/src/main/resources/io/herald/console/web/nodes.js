// All nodes of the cluster, nsqds that have registered, and the Raft groups of a replicated store.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {bytes, count, duration, plural} from './format.js';
import {ask, button} from './forms.js';
import {change, known, nodeLink, nodeName, rows, total, totalRate} from './parts.js';

const REPLICATION_FACTOR = 3;

/** What a recovery costs, by the quality of a group's best surviving replica. */
const LOSSES = {
  complete: 'These topics may lose their newest messages',
  incomplete: 'That replica is damaged or incomplete, so these topics may lose messages of any age',
  none: 'No replica has survived, so these topics lose all their messages in this group'
};

export const title = () => 'Nodes';
export const view = () => 'nodes';

export function draw(page, data) {
  if (!data) return nothing;
  const mayChange = page.me.may_change && !page.me.limited;
  const isReplicated = data.groups.length > 0;
  return html`<div class="title"><h1>Nodes</h1>
      ${data.members.length > 1 && data.cluster ? html`<span class="soft">Cluster ${data.cluster}</span>` : nothing}
      ${data.backup ? html`<span class="soft">Last backup ${duration(data.backup.age_ms)} ago</span>` : nothing}
      ${mayChange && data.groups.some(needsRecovery) ? html`<div class="actions">${recoverButton(data)}</div>` : nothing}</div>
    ${data.alerts.map(alert => html`<p class="failure alert">${alert}</p>`)}
    <div class="scroll"><table aria-label="Nodes">
      <thead><tr><th>Node</th><th>Status</th>${isReplicated ? html`<th>Raft groups</th>` : nothing}
        <th class="n">Published</th><th class="n wide">Waiting</th><th class="n wide">Partitions</th><th class="n wide">Load</th>
        <th class="n wide">Connections</th><th class="n">Disk free</th><th class="n wide">Uptime</th><th class="n wide">Version</th><th></th></tr></thead>
      ${rows(page, 'nodes', joined(data), row => row.member?.address || row.member?.http_address || row.node.node, row => html`<tr>
        <td class="name">${row.node ? nodeLink(row.node.node) : nameOf(data, row.member.address)}
          <div class="soft">${[row.member?.address, row.stored?.zone].filter(Boolean).join(', ')}</div></td>
        <td class=${row.node?.health === 'OK' && row.member?.reachable !== false ? '' : 'urgent'}>${status(data, row)}</td>
        ${isReplicated ? html`<td>${row.groups.map(group => badge(group, row.member.address, group.number))}</td>` : nothing}
        ${counters(row)}
        <td class="n">${mayChange ? actions(data, row) : nothing}</td></tr>`)}</table></div>
    ${isReplicated ? groupTable(data) : nothing}`;
}

/** Joins each member with its statistics (node) and its state in the replicated store. An nsqd has only statistics. */
const joined = data => [
  ...data.members.map(member => ({
    member,
    node: data.nodes.find(node => node.node === member.http_address),
    stored: data.store_nodes.find(node => node.address === member.address),
    groups: data.groups.filter(group => group.replicas.some(replica => replica.address === member.address))
  })),
  ...data.nodes.filter(node => !data.members.some(member => member.http_address === node.node)).map(node => ({node, groups: []}))
];

const memberAt = (data, address) => data.members.find(member => member.address === address);

function nameOf(data, address) {
  const name = memberAt(data, address)?.name;
  return name && data.members.filter(member => member.name === name).length === 1 ? name : address;
}

function status(data, {member, node, stored, groups}) {
  const isUp = !member || member.reachable;
  const health = node?.health === 'OK' ? 'up' : `up, ${node ? 'unhealthy' : 'no statistics'}`;
  const contact = isUp ? health : member.status;
  const silence = !isUp && stored?.silent_seconds ? ` for ${duration(stored.silent_seconds * 1000)}` : '';
  const plan = stored && stored.state !== 'active' ? `, ${stored.state}` : '';
  const isDone = !groups.length && data.groups.every(group => group.leader); // a silent group may still need it
  return `${contact}${silence}${plan}${plan && isDone ? ', no replicas left' : ''}`;
}

const counters = ({member, node}) => html`
  <td class="n">${node ? totalRate(node.published_per_second, node.node) : '–'}</td>
  <td class="n wide">${node ? total(node.waiting, node.node) : '–'}</td>
  <td class="n wide">${known(member?.partitions)}</td>
  <td class="n wide">${known(member?.load)}</td>
  <td class="n wide">${known(node?.connections)}</td>
  <td class="n ${node?.disk.free_bytes < 2 * node?.disk.min_free_bytes ? 'urgent' : ''}">${node?.disk.free_bytes ? bytes(node.disk.free_bytes) : '–'}</td>
  <td class="n wide">${node ? duration(Date.now() - node.start_time * 1000) : '–'}</td>
  <td class="n wide">${member ? member.version || '–' : node.herald ? '–' : `nsqd ${node.version}`}</td>`;

/** The actions for the member with this HTTP address. */
export const actionsFor = (data, address) => joined(data).filter(row => row.member?.http_address === address).map(row => actions(data, row));

/** Offers only what can succeed: a removal needs a quorum, and enough other nodes. */
function actions(data, {member, node, stored, groups}) {
  if (!member) return nothing;
  const isBlocked = data.groups.some(group => group.problem && (!group.has_messages || groups.includes(group)));
  if (isBlocked && stored && !stored.responsive) return recoverButton(data);
  const isSpare = data.store_nodes.filter(other => other !== stored && other.responsive && other.state !== 'leaving').length >= REPLICATION_FACTOR;
  if (stored && !isSpare && !member.reachable) return html`<span class="soft">Restart it, or add a node to replace it</span>`;
  const mayRemove = stored ? isSpare && !isBlocked && stored.state !== 'leaving' : !member.reachable;
  return html`${node ? button('Drain', () => drain(node.node)) : nothing}
    ${mayRemove ? button('Remove', () => remove(member, stored), {kind: 'danger'}) : nothing}
    ${stored?.state === 'leaving' ? button('Cancel removal', () => keep(member)) : nothing}`;
}

/** A group that has just been recovered is also unavailable, but only waits for its second replica. */
const needsRecovery = group => group.problem && !group.leader && (group.replicas.length > 1 || !group.replicas[0]?.online);

const recoverButton = data => button('Recover…', () => recover(data), {kind: 'danger'});

function badge(group, address, label) {
  const replica = group.replicas.find(each => each.address === address);
  const color = replica.state === 'adding' ? '' : !replica.online ? 'urgent' : replica.state === 'member' ? 'soft' : '';
  return html`<span class="mark replica ${color} ${group.leader === address ? 'leader' : ''}">${label}</span>`;
}

/** What a node reports about its replica. Reports from unreachable nodes are stale. */
function report(data, group, address) {
  const member = memberAt(data, address);
  return member?.reachable ? member.replicas.find(replica => replica.group === group.number) : undefined;
}

function activity(data, group, replica) {
  if (replica.state === 'adding') return [`adding, ${replica.copied_percent}% copied`];
  const own = report(data, group, replica.address);
  const lag = replica.copied_percent < 100 ? `${replica.copied_percent}% copied` : group.leader && own && !own.in_sync && `lag ${count(own.lag)}`;
  const member = memberAt(data, replica.address);
  const absence = member && !member.reachable ? member.status : 'offline';
  return [replica.online ? lag : absence, replica.state === 'removing' && 'removing'].filter(Boolean);
}

const groupTable = data => html`<h2>Raft groups</h2><div class="scroll"><table aria-label="Raft groups">
  <thead><tr><th>Group</th><th>Leader</th><th>Replicas</th><th class="n">Failures tolerated</th><th class="n">Size</th><th class="n wide">Term</th></tr></thead>
  <tbody>${data.groups.map(group => html`<tr>
    <td>${group.number}${group.has_messages ? nothing : html` <span class="soft">metadata</span>`}</td>
    <td class=${group.leader ? '' : 'urgent'}>${group.problem ? 'no quorum' : group.leader ? nameOf(data, group.leader) : 'electing'}</td>
    <td>${group.replicas.map(replica => badge(group, replica.address, [nameOf(data, replica.address), ...activity(data, group, replica)].join(', ')))}</td>
    <td class="n ${group.failures_tolerated ? '' : 'urgent'}">${group.failures_tolerated}</td>
    <td class="n">${group.has_messages ? bytes(group.bytes) : '–'}</td>
    <td class="n wide">${report(data, group, group.leader)?.term ?? '–'}</td></tr>`)}</tbody></table></div>`;

export const drain = name => ask({
  title: `Stop node ${nodeName(name)}`,
  text: 'The node stops accepting messages and shuts down. Its clients are disconnected, and messages that only this node has are unavailable until it runs again.',
  fields: html`<label><input type="checkbox" name="until" value="empty" checked> First wait until consumers have finished all its messages</label>`,
  action: 'Drain and stop',
  dangerous: nodeName(name),
  run: async ({until}) => ({
    outcome: await change('cluster/drain', {node: name, until}, {}, {title: 'This would cause an outage', action: 'Stop anyway', dangerous: 'outage'}),
    text: `Node ${nodeName(name)} is draining and will then stop.`
  })
});

function remove(member, stored) {
  const name = member.name || member.address;
  ask({
    title: `Remove node ${name}`,
    text: !stored ? 'The node is removed from all lists, and reappears if it ever comes back. The messages on its disk are not deleted.'
      : `${member.reachable ? 'Its replicas move to other nodes. Stop it once it has no replicas left.' : 'Its replicas are rebuilt on other nodes.'
      } It can only rejoin with an empty data directory.`,
    action: 'Remove',
    dangerous: name,
    run: async () => ({outcome: await change('cluster/remove', {node: member.address || name}), next: 'nodes', gone: true})
  });
}

const keep = async member => ({outcome: await change('cluster/removal/cancel', {node: member.address})});

/** Shows the result of a dry run, and recovers only if the user confirms it. */
async function recover(data) {
  const silent = data.store_nodes.filter(node => !node.responsive).map(node => node.address);
  const lost = silent.join(',');
  const dryRun = await change('cluster/recover', {lost});
  const [plan] = Object.values(dryRun.answers);
  const missing = REPLICATION_FACTOR - plan.remaining_nodes;
  ask({
    title: `Recover ${plural(plan.groups.length, 'Raft group')}`,
    text: `Nothing has changed yet. ${lost && `If you can start ${silent.map(address => nameOf(data, address)).join(' or ')
    } with its data, do that instead. After the recovery, a lost node can only rejoin with a new data directory.`}`,
    fields: html`<div class="plan">${plan.groups.map(group => html`<p><b>Group ${group.number}</b> restarts on ${nameOf(data, group.address)}. ${
      group.has_messages ? `${LOSSES[group.source]}: ${group.topics.join(', ') || 'none are known'}.` : 'It stores no messages.'}
      ${group.has_messages ? (group.replicas ?? []).map(replica => `The replica on ${nameOf(data, replica.address)} is ${replica.source}, with ${
        bytes(replica.bytes)}${replica.last_index < 0 ? '' : ` and entries up to ${replica.last_index} of term ${replica.last_term}`}. `) : nothing}</p>`)}</div>
      <p>Topics that were created just before the failure may be lost without being listed.
        ${missing > 0 ? `You also need to start ${plural(missing, 'new node')}. A recovered group serves requests once it has two replicas.` : nothing}</p>`,
    action: 'Recover',
    dangerous: 'recover',
    run: async () => ({outcome: await change('cluster/recover', {lost, execute: true}), text: 'The recovery has started.'})
  });
}
