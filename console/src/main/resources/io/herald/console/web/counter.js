// A single number for a wall display, as in nsqadmin.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {isPartial, total, totalRate} from './parts.js';

export const title = () => 'Counter';
export const view = () => 'overview';

export const draw = (page, data) => data
  ? html`<div class="counter"><strong>${isPartial() ? total(data.totals.messages) : data.totals.messages.toLocaleString('en')}</strong>
      messages published since the nodes started, ${totalRate(data.totals.published_per_second)} now</div>`
  : nothing;
