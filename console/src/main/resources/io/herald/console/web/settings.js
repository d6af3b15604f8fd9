// The settings of a topic or a channel.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {bytes} from './format.js';
import {ask, call, change, nodeName, query} from './parts.js';

/** Settings that can delete finished messages immediately. The nodes ask before they discard unfinished ones. */
const RETENTION = new Set(['retention-age', 'retention-bytes']);

/** A table of settings that can be changed in place. */
export function settings(page, names) {
  const state = page.state;
  const load = async () => {
    const byNode = Object.entries((await call(`view/config?${query(names)}`).catch(() => ({}))).nodes ?? {});
    state.settings = (byNode[0]?.[1].settings ?? []).map((setting, i) => {
      const values = byNode.map(([node, {settings}]) => [nodeName(node), settings[i].value]);
      const value = values.map(([, each]) => each).find(each => each !== null);
      const effective = byNode.map(([node, {settings}]) => ({node: nodeName(node), text: settings[i].effective, source: settings[i].source}));
      return {...setting, value, effective, differing: values.some(([, each]) => each !== (value ?? null)) ? values : undefined};
    });
    page.update();
  };
  if (!state.settings) {
    state.settings = [];
    load();
  }
  const save = async (setting, input) => {
    const endpoint = names.channel ? 'channel/config' : 'topic/config';
    const value = input.value || '-';
    if (RETENTION.has(setting.name) && !await sure(page.answer.topic, setting, input.value)) {
      input.value = setting.value ?? '';
      return;
    }
    const isSaved = await page.run(() => change(endpoint, {...names, [setting.name]: value}).catch(failure => {
      if (failure.isCanceled) input.value = setting.value ?? '';
      throw failure;
    }), {done: `${setting.name} was saved.`});
    if (isSaved) load();
    else input.focus(); // let the user correct the value
  };
  return html`<div class="scroll"><table>
    <thead><tr><th>Setting</th><th>Value</th><th>Effective value</th><th class="wide">Description</th></tr></thead>
    <tbody>${state.settings.map(setting => html`<tr>
      <td class="whole">${setting.name}</td>
      <td>${page.me.may_change
        ? html`<input .value=${setting.value ?? ''} placeholder="not set" aria-label=${setting.name} @change=${event => save(setting, event.target)}>${setting.differing ? html`
          <p class="notice">${setting.differing.map(([node, value]) => `${node}: ${value ?? 'not set'}`).join(', ')}
            <button class="do" @click=${event => save(setting, event.target.closest('td').querySelector('input'))}>Save on all nodes</button></p>` : nothing}`
        : setting.value ?? html`<span class="soft">not set</span>`}</td>
      <td class="effective">${effectiveValues(setting.effective, names.channel ? 'channel' : 'topic')}</td>
      <td class="wide soft">${setting.description}</td></tr>`)}</tbody></table></div>`;
}

const SOURCES = {topic: 'from the topic', node: 'node’s default', default: 'default'};

/** The value that applies and its source; listed per node if the nodes differ. */
function effectiveValues(byNode, level) {
  const isSame = byNode.every(({text, source}) => text === byNode[0].text && source === byNode[0].source);
  return (isSame ? byNode.slice(0, 1) : byNode).map(({node, text, source}) => html`<div>${isSame ? '' : `${node}: `}${text}
    <span class="soft whole">(${source === level ? 'set here' : SOURCES[source]})</span></div>`);
}

/** Asks for confirmation before messages are permanently deleted. */
const sure = (topic, setting, value) => ask({
  title: `${value ? `Set ${setting.name} to ${value}` : `Unset ${setting.name}`} for ${topic.topic}`,
  text: `${setting.description} Finished messages beyond a new limit are deleted immediately and cannot be recovered. The topic has ${bytes(topic.stored_bytes)} stored.`,
  action: 'Save'
});
