// The settings of a topic or a channel.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {bytes} from './format.js';
import {button, confirmed, perform} from './forms.js';
import {call, change, nodeName, polled, query, unanswered} from './parts.js';

/** Settings that can delete finished messages immediately. The nodes ask before they discard unfinished ones. */
const RETENTION = new Set(['retention-age', 'retention-bytes']);

/** Each setting with its values on all nodes. A node of another release may lack some. */
function merged(nodes) {
  const byNode = Object.entries(nodes).map(([node, answer]) => [nodeName(node), new Map(answer.settings.map(each => [each.name, each]))]);
  return [...new Map(byNode.flatMap(([, known]) => [...known])).values()].map(setting => {
    const own = byNode.filter(([, known]) => known.has(setting.name)).map(([node, known]) => ({node, ...known.get(setting.name)}));
    const value = own.find(each => each.value !== null)?.value ?? null;
    return {...setting, value, byNode: own, differs: own.some(each => each.value !== value)};
  });
}

/** A table of settings that can be changed in place. */
export function settings(page, names) {
  const {value, failure} = polled(page, 'settings', '', () => call(`view/config?${query(names)}`));
  const trouble = failure?.message ?? unanswered(value);
  return html`${trouble ? html`<p class="urgent">Incomplete: ${trouble}</p>` : nothing}
    <div class="scroll"><table>
    <thead><tr><th>Setting</th><th>Value</th><th>Effective value</th><th class="wide">Description</th></tr></thead>
    <tbody>${merged(value?.nodes ?? {}).map(setting => html`<tr>
      <td class="whole">${setting.name}</td>
      <td>${page.me.may_change ? editor(page, names, setting) : setting.value ?? html`<span class="soft">not set</span>`}</td>
      <td class="effective">${effectiveValues(setting.byNode, names.channel ? 'channel' : 'topic')}</td>
      <td class="wide soft">${setting.description}</td></tr>`)}</tbody></table></div>`;
}

/** Saves when the field is left after an edit, and on every Enter. An empty field unsets the setting. */
function editor(page, names, setting) {
  const submit = event => {
    event.preventDefault();
    const input = event.currentTarget.querySelector('input');
    perform(input, () => save(page, names, setting, input.value.trim()).catch(failure => {
      if (failure.isCanceled) input.value = setting.value ?? '';
      throw failure;
    }));
  };
  return html`<form @change=${submit} @submit=${submit}><input .value=${setting.value ?? ''} placeholder="not set" aria-label=${setting.name}></form>
    ${setting.differs ? html`<p class="notice">${setting.byNode.map(({node, value}) => `${node}: ${value ?? 'not set'}`).join(', ')}
      ${button('Save on all nodes', () => save(page, names, setting, setting.value))}</p>` : nothing}`;
}

async function save(page, names, setting, value) {
  if (RETENTION.has(setting.name)) await confirmDeletion(page.answer.topic, setting, value);
  const outcome = await change(names.channel ? 'channel/config' : 'topic/config', {...names, [setting.name]: [value]});
  const note = setting.name === 'dead-letter-topic' ? ' Earlier dead letters stay in the previous topic; change it back to list or redrive them.' : '';
  return {outcome, text: `${setting.name} was ${value ? 'saved' : 'unset'}.${note}`};
}

const SOURCES = {topic: 'from the topic', node: 'node’s default', default: 'default'};

/** The value that applies and its source; listed per node if the nodes differ. */
function effectiveValues(byNode, level) {
  const isSame = byNode.every(({effective, source}) => effective === byNode[0].effective && source === byNode[0].source);
  return (isSame ? byNode.slice(0, 1) : byNode).map(({node, effective, source}) => html`<div>${isSame ? '' : `${node}: `}${effective}
    <span class="soft whole">(${source === level ? 'set here' : SOURCES[source]})</span></div>`);
}

const confirmDeletion = (topic, setting, value) => confirmed({
  title: `${value ? `Set ${setting.name} to ${value}` : `Unset ${setting.name}`} for ${topic.topic}`,
  text: `${setting.description} Finished messages beyond a new limit are deleted immediately and cannot be recovered. The topic has ${bytes(topic.stored_bytes)} stored.`,
  action: 'Save'
});
