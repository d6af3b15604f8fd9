// The dialogs that publish a message, and that cancel deferred ones by key.

import {html} from './lib/lit-html/lit-html.js';
import {exact} from './format.js';
import {ask, timeInput} from './forms.js';
import {change} from './parts.js';

/** The publish parameters for a list of header names and values. */
const headerParameters = headers => Object.fromEntries(headers.map(([name, value]) => [`header.${name}`, [value]]));

function parseHeaders(text) {
  const headers = text.split('\n').map(line => line.trim()).filter(Boolean).map(line => /^([^\s:]+)\s*:\s*(.*)$/.exec(line)?.slice(1));
  if (headers.includes(undefined)) throw new Error('Write each header as name: value.');
  if (new Set(headers.map(([name]) => name)).size < headers.length) throw new Error('Each header needs a different name.');
  return headers;
}

export const publish = topic => ask({
  title: `Publish to ${topic}`,
  fields: html`<label>Body<textarea name="body" required autofocus></textarea></label>
    <label>Key (optional; messages with the same key go to the same partition)<br><input name="key" autocomplete="off"></label>
    <label>Headers (optional; one per line)<textarea name="headers" class="low" placeholder="tenant: shop"></textarea></label>
    <label>Deliver after <input name="defer" type="number" min="0" value="0"> seconds</label>
    ${timeInput('or at', 'at')}
    <label><input type="checkbox" name="replace" value="true"> Replace the key’s earlier deferred messages</label>`,
  action: 'Publish',
  run: async ({body, key, headers, defer, at, replace}) => {
    const due = at && new Date(at);
    const options = {key, defer: defer > 0 ? defer * 1000 : '', at: due && due.toISOString(), replace, ...headerParameters(parseHeaders(headers))};
    const outcome = await change('pub', {topic, ...options}, {body});
    return {outcome, text: `The message was published.${due > Date.now() ? ` It is due on ${exact(due)}.` : ''}`};
  }
});

/** Publishes a copy of a message; what names that message in the dialog. */
export const publishAgain = (topic, {key, headers, body: text, body_encoding: encoding}, what = 'this message') => ask({
  title: `Publish ${what} again`,
  text: `All channels of ${topic} will receive a new message with the same ${new Intl.ListFormat('en').format(['body', key && 'key', headers && 'headers'].filter(Boolean))}.`,
  action: 'Publish',
  run: async () => {
    const body = encoding === 'base64' ? Uint8Array.from(atob(text), each => each.charCodeAt(0)) : text;
    const outcome = await change('pub', {topic, key, ...headerParameters(Object.entries(headers ?? {}))}, {body});
    return {outcome, text: 'The message was published again.'};
  }
});

export const cancelByKey = topic => ask({
  title: `Cancel deferred messages in ${topic}`,
  text: 'No channel will deliver the deferred messages with this key, unless it has already delivered them once. Later publishes are not affected.',
  fields: html`<label>Key<br><input name="key" required autocomplete="off" autofocus></label>`,
  action: 'Cancel the messages',
  run: async ({key}) => ({
    outcome: await change('message/cancel', {topic, key}),
    text: `Any deferred messages with the key ${key} were canceled. They may be listed as deferred until they are due.`
  })
});
