// Buttons, forms and dialogs. Every action runs through perform, which guards it and shows its result.

import {html, nothing, render} from './lib/lit-html/lit-html.js';
import {keyed} from './lib/lit-html/directives/keyed.js';
import {zone} from './format.js';

/**
 * How the frame shows the progress of an action. An action returns nothing, or a result:
 * {outcome, text, next, gone}, with the nodes' responses, a message if the page does not show the effect,
 * the page to open afterward, and whether the subject of the current page has been deleted.
 */
export const frame = {notify() {}, report() {}, fail() {}, named: text => text};

/** Runs a control's action, unless it is still running. A form shows its error itself, and keeps its input. */
export async function perform(control, action) {
  if (control.hasAttribute('aria-busy')) return;
  control.setAttribute('aria-busy', 'true'); // disabling it would drop the focus
  const error = control.querySelector('.error');
  if (error) error.textContent = '';
  frame.notify();
  const slow = setTimeout(() => document.querySelector('dialog') || frame.notify('Waiting for the nodes…'), 700);
  try {
    frame.report(await action());
  } catch (failure) {
    if (error?.isConnected && !failure.isCanceled) {
      frame.notify();
      error.textContent = frame.named(failure.message);
    } else {
      frame.fail(failure);
    }
  } finally {
    clearTimeout(slow);
    control.removeAttribute('aria-busy');
  }
}

// An action can be complete before the second click of a double click, or before a held key repeats.
// That input would run it again, or run whatever has replaced its button.
document.addEventListener('click', event => {
  if (event.detail > 1 && event.target.closest?.('button.act, form button')) {
    event.preventDefault();
    event.stopPropagation();
  }
}, true);
document.addEventListener('keydown', event => {
  if (event.repeat && event.key === 'Enter' && event.target.tagName !== 'TEXTAREA') event.preventDefault();
}, true);

/** A button that runs an action; kind is 'main', 'danger' or nothing. */
export const button = (label, action, {kind = '', title = nothing, disabled = false} = {}) => html`<button
  type="button" class="do act ${kind}" title=${title} ?disabled=${disabled} @click=${event => perform(event.currentTarget, action)}>${label}</button>`;

/** A form's values. Spaces around a single line are usually left over from pasting it. */
const valuesOf = (element, submitter) => Object.fromEntries([...new FormData(element, submitter)].map(([name, value]) =>
  [name, element.elements.namedItem(name)?.tagName === 'TEXTAREA' ? value : value.trim()]));

/**
 * A form that passes its values to an action. Following a link resets it.
 *
 * @param name distinguishes it from the page's other forms
 */
export function form(name, fields, action, kind = 'row') {
  const submit = event => {
    event.preventDefault();
    const values = valuesOf(event.target, event.submitter);
    perform(event.target, () => action(values));
  };
  return keyed(`${history.state} ${name}`, html`<form class=${kind} @submit=${submit}>${fields}<p class="error" role="alert"></p></form>`);
}

/** An input for a time in the user's time zone. */
export const timeInput = (label, name, value = '', isRequired = false) => html`<span class="time"><label>${label}
  <input type="datetime-local" step="1" name=${name} .value=${value} ?required=${isRequired}></label> <span class="soft">${zone()}</span></span>`;

/**
 * Opens a dialog, which stays open until its action succeeds or the user dismisses it.
 *
 * @param run the action; it gets the form's values
 * @param first the label of an alternative action; choosing it sets the value `first` to 'true'
 * @param dangerous the name that the user must type to confirm
 */
export function ask({title, text, fields = nothing, action, run, first, dangerous, onDismiss}) {
  const dialog = document.createElement('dialog');
  const dismiss = () => {
    if (!dialog.isConnected) return;
    close();
    onDismiss?.();
  };
  const close = () => {
    dialog.close();
    dialog.remove();
  };
  const submit = async values => {
    const result = await run(values);
    close();
    return result;
  };
  const check = event => {
    dialog.querySelector('button.go').disabled = event.target.value.trim() !== dangerous;
  };
  render(form('dialog', html`
    <h1>${title}</h1>
    ${text ? html`<p>${text}</p>` : nothing}
    ${fields}
    ${dangerous ? html`<label>Type <b>${dangerous}</b> to confirm<br><input name="typed" autocomplete="off" autofocus @input=${check}></label>` : nothing}
    <div class="actions">
      <button class="do" type="button" @click=${dismiss}>Cancel</button>
      ${first ? html`<button class="do" name="first" value="true">${first}</button>` : nothing}
      <button class="do go ${dangerous ? 'danger' : 'main'}" ?disabled=${Boolean(dangerous)}>${action}</button>
    </div>`, submit, ''), dialog);
  dialog.addEventListener('close', dismiss);
  document.body.append(dialog);
  dialog.showModal();
}

/** Asks in the middle of an action, which fails if the user declines. */
export const confirmed = dialog => new Promise((resolve, reject) => ask({
  ...dialog,
  run: () => resolve(),
  onDismiss: () => reject(Object.assign(new Error('No changes were made.'), {isCanceled: true}))
}));
