// A user of an account sees only the buttons that a rule of its roles could let work.
import { SESSION, get } from './api.js';
import { h, useLayoutEffect, useState } from './lib.js';

/** @type {Map<string, Promise<boolean>>} */
const answers = new Map();
addEventListener('hashchange', () => answers.clear());

let isUser = false;

/** @param {Session} session */
export function rightsFollow(session) {
  isUser = !!session.user;
}

/** If the answer is unknown, the attempt will tell. @param {string} action */
function may(action) {
  const answer = answers.get(action) ??
    get(`${SESSION}?may=${action}`).then((session) => session.may, () => true);
  answers.set(action, answer);
  return answer;
}

/** @param {{action: string, view: View}} props */
function Allowed({ action, view }) {
  const [allowed, setAllowed] = useState(false);
  useLayoutEffect(() => { may(action).then(setAllowed); }, [action]);
  return allowed && view;
}

/**
 * @param {string | undefined} action of access rules; none: only the account itself may
 * @param {View} view
 */
export const ifAllowed = (action, view) =>
  isUser ? action && h(Allowed, { action, view }) : view;

/** The keys of users have actions of their own.
 * @param {'create' | 'delete'} verb @param {string} path @param {string} noun */
export const rightFor = (verb, path, noun) => `${verb}${path.includes('/users/') ? 'user' : ''}${noun}`;
