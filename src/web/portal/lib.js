// Preact and htm. A value in an html`` template becomes text or an attribute, never markup.
import htm from '/--portal/lib/htm.js';
import { h } from '/--portal/lib/preact.js';

export { h, render } from '/--portal/lib/preact.js';
export {
  useEffect, useErrorBoundary, useLayoutEffect, useMemo, useRef, useState,
} from '/--portal/lib/hooks.js';

export const html = htm.bind(h);
