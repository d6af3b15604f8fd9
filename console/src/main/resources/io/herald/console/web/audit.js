// The audit log: who changed what.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {filter, pager, query, time} from './parts.js';

export const title = () => 'Audit';
export const view = page => `audit?${query({filter: page.query.filter, offset: page.query.offset})}`;

export function draw(page, data) {
  return html`<div class="title"><h1>Audit</h1>${filter(page)}</div>
    ${!data ? nothing : data.actions.length ? html`<div class="scroll"><table>
      <thead><tr><th>Time</th><th>Action</th><th class="wide">From</th></tr></thead>
      <tbody>${data.actions.map(action => html`<tr>
        <td>${time(action.at)}</td>
        <td class="name ${action.rejected ? 'urgent' : ''}">${action.text}</td>
        <td class="wide soft">${action.from}</td></tr>`)}</tbody></table></div>
      ${pager(page, data.total, data.actions.length)}`
      : data.total ? pager(page, data.total, 0)
      : html`<p class="soft">${page.query.filter ? `No changes match “${page.query.filter}”.` : 'No changes are known.'}</p>`}
    <p class="soft">Only recent changes are shown here. The node logs contain all of them, under the <code>audit</code> logger.</p>`;
}
