// The frame around all pages: navigation, the live stream, search, login.

import {html, nothing, render} from './lib/lit-html/lit-html.js';
import {keyed} from './lib/lit-html/directives/keyed.js';
import {moment} from './format.js';
import {button, form, frame} from './forms.js';
import {call, cluster, missed, named, nameIn, names, nodeName, path, pollAgain, problems, query, warningsOf} from './parts.js';
import * as overview from './overview.js';
import * as topics from './topics.js';
import * as topic from './topic.js';
import * as channel from './channel.js';
import * as message from './message.js';
import * as nodes from './nodes.js';
import * as node from './node.js';
import * as connections from './connections.js';
import * as audit from './audit.js';
import * as counter from './counter.js';

/**
 * Pages by path. Each has a title, selects a view, and renders the view's data:
 * {title(page), view(page), draw(page, answer)}; draw gets undefined until the first response.
 */
const PAGES = [
  [/^$/, overview],
  [/^(?:topics|lookup)$/, topics], // nsqadmin's page for inactive topics is /lookup
  [/^topics\/([^/]+)$/, topic],
  [/^topics\/([^/]+)\/([^/]+)$/, channel],
  [/^messages\/([^/]+)\/([^/]+)$/, message],
  [/^nodes$/, nodes],
  [/^nodes\/([^/]+)$/, node],
  [/^connections$/, connections],
  [/^audit$/, audit],
  [/^counter$/, counter]
];

const BASE = new URL(document.baseURI).pathname;

let me = {may_monitor: true, may_read: false, may_change: false, known: false, name: '', node: ''};
let page;
let stream;
let problem = ''; // why the page is not updating; 'login' if the user must log in first
let notice; // the result of the last change: {text, bad}
let isNoticeDismissed = false; // the user has dismissed the single-node notice
let lastEventAt = 0; // when the last stream event arrived
let place = history.state; // identifies the page's entry in the browser history
const left = new Map(); // previously visited pages, by history entry

/** A stream that is silent for longer is dead; the node sends a heartbeat every 3 s. */
const SILENCE_MAX = 10e3;

const LEFT_MAX = 20;

/** The maximum number of search results. */
const FOUND_MAX = 1000;

const NOT_RESPONDING = 'This node is not responding. Retrying…';

history.scrollRestoration = 'manual'; // the browser would restore it before the content is rendered

/** Sets up the current page with its names, query and state. */
function open(known) {
  const path = location.pathname.slice(BASE.length).replace(/\/$/, '');
  const [pattern, module] = PAGES.find(([each]) => each.test(path)) || [null, null];
  const names = pattern ? path.match(pattern).slice(1).map(nameIn) : [];
  const parameters = Object.fromEntries(new URLSearchParams(location.search));
  const isSame = page && page.path === path;
  const state = isSame ? page.state : known?.state ?? {};
  page = {
    path,
    module,
    names,
    query: parameters,
    get me() { return me; },
    state,
    answer: isSame ? page.answer : known?.answer,
    answeredAt: isSame ? page.answeredAt : known?.answeredAt,
    sorting: {sort: parameters.sort, descending: parameters.descending === 'true'},
    update: show,
    go: changes => {
      if (page.state !== state) return; // the user has left
      const next = query({...page.query, ...changes});
      navigate(page.path + (next ? `?${next}` : ''), true);
    },
    login: askForToken
  };
  if (!isSame) {
    notice = undefined;
    if (problem !== 'login' || me.guest) problem = '';
  }
  document.title = module ? `${module.title(page)} – Herald` : 'Herald';
  show();
  listen();
}

/** Streams the page's view while the page is visible. */
function listen() {
  stream?.close();
  stream = undefined;
  if (!page.module || document.hidden || problem === 'login' || !me.may_monitor) return;
  const asked = page;
  lastEventAt = Date.now();
  const view = page.module.view(page);
  const span = page.query.span && !view.includes('span=') ? `${view.includes('?') ? '&' : '?'}${query({span: page.query.span})}` : '';
  stream = new EventSource(`view/${view}${span}`);
  stream.addEventListener('answer', event => {
    if (page !== asked) return;
    problem = '';
    lastEventAt = page.answeredAt = Date.now();
    page.answer = JSON.parse(event.data);
    show();
    identifyIfUnknown();
  });
  stream.addEventListener('same', () => { // the data is unchanged, but ages must be redrawn
    if (page !== asked) return;
    lastEventAt = page.answeredAt = Date.now();
    show();
    identifyIfUnknown();
  });
  stream.addEventListener('alive', () => { lastEventAt = Date.now(); });
  stream.addEventListener('rejection', event => {
    lastEventAt = Date.now();
    rejected(JSON.parse(event.data));
  });
  stream.onerror = async () => {
    if (page !== asked) return;
    try { // an event stream error has no details
      await identify();
    } catch (failure) {
      rejected(failure.status ? failure : {message: NOT_RESPONDING});
    }
  };
}

/** Reconnects when the stream has died silently: for example after a node hang or laptop sleep. */
setInterval(() => {
  if (!stream || Date.now() - lastEventAt < SILENCE_MAX) return;
  problem = NOT_RESPONDING;
  show();
  listen();
}, 1000);

function askForToken() {
  rejected({status: 401});
}

function rejected(rejection) {
  // A standalone console has no login, and an administrator has no use for one.
  const isFinal = rejection.code === 'ADMIN_TOKEN_REQUIRED' && me.node && !(me.guest && me.token_file) && !me.known;
  problem = rejection.status === 401 && !isFinal ? 'login' : rejection.message;
  if (rejection.status === 401 || rejection.status === 403) { // retrying will not help
    stream?.close();
    stream = undefined;
  }
  if (rejection.status >= 400 && rejection.status < 500) page.answer = undefined; // the data no longer applies
  if (rejection.status === 401) left.clear();
  show();
}

/** Shows the result of an action, and its effect on the page. */
function report(result) {
  if (!result) return notify();
  const {outcome, text, next, gone} = result;
  const failed = missed(outcome?.problems);
  pollAgain(page);
  if (next === undefined) listen();
  else navigate(next, gone);
  const warnings = warningsOf(outcome).map(warning => `Warning: ${warning}`);
  notify([failed ? `Failed on some nodes: ${failed}` : text, ...warnings].filter(Boolean).join(' '), Boolean(failed));
}

function fail(failure) {
  notify(failure.message, !failure.isCanceled);
  if (failure.status === 401) rejected(failure);
}

Object.assign(frame, {notify, report, fail, named});

/** Shows a change's result until the next change, or until the user leaves the page. */
function notify(text, bad = false) {
  notice = text ? {text, bad} : undefined;
  show();
}

function show() {
  const login = problem === 'login';
  cluster.problems = page.answer?.problems ?? [];
  const isOld = page.answer && (problem || Date.now() - page.answeredAt > SILENCE_MAX);
  render(html`
    <header class="top">
      <a class="name" href="">Herald</a>
      <nav aria-label="Pages">
        ${[['topics', 'Topics'], ['nodes', 'Nodes'], ['connections', 'Connections'], ['audit', 'Audit'], ['counter', 'Counter']]
          .filter(([path]) => path !== 'audit' || me.may_read).map(([path, label]) =>
          html`<a href=${path} aria-current=${page.path.split('/')[0] === path ? 'page' : nothing}>${label}</a>`)}
      </nav>
      <button class="find" @click=${find}>Press / to search</button>
      ${me.name && !login ? html`<span class="soft">${me.name}</span>` : nothing}
      ${me.guest && me.token_file && !login ? html`<button class="do" @click=${askForToken}>Log in</button>` : nothing}
      ${me.known && !login ? button('Log out', logOut) : nothing}
    </header>
    <main class=${isOld ? 'old' : ''}>${login ? loginForm() : keyed(page.state, content())}</main>
    ${notices(login)}`, document.body);
}

function content() {
  if (!me.may_monitor) return NO_ROLE;
  if (!page.module) return html`<h1>Page not found</h1><p><a href="">Overview</a></p>`;
  return html`${page.module.draw(page, page.answer)}
    ${problem || page.answer ? nothing : html`<p class="soft late">Waiting for the nodes…</p>`}`;
}

/** Notices overlay the page, so that nothing moves under the pointer. */
const notices = login => html`<div class="notices">
  ${me.one_of_several && !isNoticeDismissed ? html`<div class="note" role="status">Showing only node ${nodeName(me.node)}. Your browser’s
    certificate gives you access here, but the console cannot forward it to the other nodes. Open their consoles directly.
    <button class="do" @click=${() => { isNoticeDismissed = true; show(); }}>Close</button></div>` : nothing}
  ${login || page.module === overview ? nothing : problems(page.answer?.problems)}
  ${problem && !login && me.may_monitor ? html`<div class="broken" role="alert">${named(problem)}${
    page.answer ? ` Showing data from ${moment(new Date(page.answeredAt))}.` : nothing}</div>` : nothing}
  ${notice ? html`<div class=${notice.bad ? 'broken' : 'note'} role=${notice.bad ? 'alert' : 'status'}>${named(notice.text)}
    <button class="do" @click=${() => notify()}>Close</button></div>` : nothing}</div>`;

const loginForm = () => html`
  <h1>Log in</h1>
  ${me.token_file ? html`<p>To see messages or administer from another machine, or from outside a container, enter the
    admin token. Print it on the node with <code>cat ${me.token_file}</code>, or with
    <code>docker exec CONTAINER cat ${me.token_file}</code>.</p>`
    : html`<p>This node requires a token. Create one with <code>herald token NAME --roles read --file FILE</code>.</p>`}
  ${form('login', html`<input name="token" type="password" aria-label="Token" placeholder="Token" autofocus required>
    <button class="do main">Log in</button>`, logIn)}`;

async function logIn({token}) {
  await call('login', {method: 'POST', body: token}).catch(failure => {
    throw failure.status === 401 ? new Error('Unknown token.') : failure;
  });
  await identify();
  problem = '';
  forget();
}

async function logOut() {
  await call('logout', {method: 'POST'}).catch(failure => {
    throw new Error(`You are still logged in. ${failure.message}`);
  });
  location.reload();
}

/** Drops everything that was shown to the previous user. */
function forget() {
  left.clear();
  document.querySelectorAll('dialog').forEach(dialog => dialog.close());
  page = undefined;
  open();
}

const NO_ROLE = html`<h1>No access to the console</h1>
  <p>Your roles allow you to publish or consume, but not to view anything. The console needs the <code>monitor</code>,
    <code>read</code> or <code>admin</code> role.</p>`;

/** Opens a page of the console. */
function navigate(target, replace) {
  const path = page.path;
  if (!replace) leave();
  if (!replace) place = String(Math.random());
  history[replace ? 'replaceState' : 'pushState'](place, '', BASE + target);
  open();
  if (!replace && page.path !== path) scrollTo(0, 0);
}

/** Remembers the page for when the user returns to it. */
function leave() {
  left.delete(place);
  left.set(place, {state: page.state, answer: page.answer, answeredAt: page.answeredAt, scroll: scrollY});
  if (left.size > LEFT_MAX) left.delete(left.keys().next().value);
}

function restorePage() {
  leave();
  place = history.state;
  const known = left.get(place);
  open(known);
  scrollTo(0, known?.scroll ?? 0);
}

/** The search box: topics, channels, nodes by name, messages by ID. */
function find() {
  if (document.querySelector('dialog')) return;
  const dialog = document.createElement('dialog');
  dialog.className = 'find';
  let places = [];
  let total = 0;
  let failures = ''; // errors from nodes that did not respond
  let chosen = 0;
  let asked = 0;
  let pending; // the latest search
  const topic = /^(topics|messages)\//.test(page.path) && page.names[0];
  const end = () => {
    dialog.close();
    dialog.remove();
  };
  const draw = text => render(html`
    <input type="search" autofocus placeholder="Topic, channel, node or message ID" aria-label="Find"
      @input=${input => { pending = search(input); }} @keydown=${move}>
    <ol>${places.map((place, i) => html`<li><a href=${place.path} aria-selected=${i === chosen}
      @click=${end}><span>${place.kind}</span>${place.name}</a></li>`)}
      ${places.length < total ? html`<li class="pages">${places.length} of ${total.toLocaleString('en')}
        ${places.length < FOUND_MAX ? html`<button class="do" @click=${() => search({target: dialog.querySelector('input')}, FOUND_MAX)}>Show more</button>` : nothing}</li>` : nothing}
      ${text && !places.length && !failures ? html`<li class="soft">Nothing matches this name or ID. To search message bodies, open a topic.</li>` : nothing}
      ${failures ? html`<li class="urgent">Incomplete: ${failures}</li>` : nothing}</ol>`, dialog);
  const search = async (input, limit) => {
    const turn = ++asked;
    const text = input.target.value.trim();
    const answer = text
      ? await call(`view/find?${query({q: text, limit})}`).catch(failure => ({total: 0, places: [], problems: [{node: 'this node', message: failure.message}]}))
      : {total: 0, places: [], problems: []};
    if (turn === asked) {
      ({places, total} = answer);
      failures = missed(answer.problems);
      if (text && !total && topic && me.may_read) {
        places = [{kind: 'search', name: `Messages in ${topic} containing this text`, path: `topics/${path(topic)}?${query({tab: 'search', contains: text})}`}];
      }
      chosen = 0;
      draw(text);
    }
  };
  const move = async key => {
    if (key.key === 'Enter') await pending; // the list may still be for a prefix of the text
    const step = {ArrowDown: 1, ArrowUp: -1}[key.key];
    if (step && places.length) {
      key.preventDefault();
      chosen = (chosen + step + places.length) % places.length;
      draw(key.target.value);
    } else if (key.key === 'Enter' && places[chosen]) {
      end();
      navigate(places[chosen].path);
    } else if (key.key === 'Escape') {
      key.preventDefault(); // the browser would only clear the field
      end();
    }
  };
  draw('');
  dialog.addEventListener('close', end);
  dialog.addEventListener('click', click => click.target === dialog && end());
  document.body.append(dialog);
  dialog.showModal();
}

document.addEventListener('click', event => {
  const link = event.target.closest?.('a[href]');
  const isPlain = !event.defaultPrevented && event.button === 0 && !event.metaKey && !event.ctrlKey && !event.shiftKey;
  if (link && isPlain && link.origin === location.origin && link.pathname.startsWith(BASE) && !link.target) {
    event.preventDefault();
    navigate(link.pathname.slice(BASE.length) + link.search);
  }
});

document.addEventListener('keydown', event => {
  const isTyping = /^(INPUT|TEXTAREA|SELECT)$/.test(event.target.tagName);
  if ((event.key === '/' && !isTyping) || (event.key === 'k' && (event.ctrlKey || event.metaKey))) {
    event.preventDefault();
    find();
  }
});

addEventListener('popstate', restorePage);
document.addEventListener('visibilitychange', start);
addEventListener('focus', () => identify().catch(() => {})); // the stream reports failures

// The browser may keep the whole document for its Back button, and show it after the user has changed.
addEventListener('pagehide', () => { document.body.hidden = true; });
addEventListener('pageshow', event => event.persisted && location.reload());

const rightsOf = user => JSON.stringify([user.name, user.known, user.guest, user.limited, user.may_monitor, user.may_read, user.may_change]);

/** Checks who is logged in, because a different user may have logged in from another window. */
async function identify() {
  const now = await call('view/me');
  if (me.version && me.version !== now.version) location.reload(); // the node has been upgraded
  const isAnother = Boolean(me.version) && rightsOf(me) !== rightsOf(now);
  me = now;
  Object.assign(names, me.names);
  cluster.hasIndependentNodes = me.has_independent_nodes;
  if (problem === 'login' && !me.guest) { // a guest may have left the window to fetch the token
    problem = '';
    listen();
  }
  if (isAnother) forget();
  else if (!me.may_monitor) listen(); // closes the stream
  show();
}

/** If the first attempt has failed, the user would have no buttons. The stream reports failures. */
function identifyIfUnknown() {
  if (!me.version) identify().catch(() => {});
}

function start() {
  open();
  if (!document.hidden) identify().catch(failure => failure.status && rejected(failure));
}

start();
