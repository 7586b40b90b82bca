// Fields, forms, and the dialog through which every change goes.
import { useLayoutEffect, useRef, useState } from "../vendor/preact.js";
import { emit, session } from "./data.js";
import { failure, html, inUtc, wallClock } from "./view.js";

/** @typedef {Event & {currentTarget: HTMLInputElement}} FieldEvent */

/**
 * An input with its label, or a text area when it has `rows`. Other props go to the element.
 * @param {{label: string, value?: string | number, rows?: string}} props
 */
export const Field = ({ label, value, ...rest }) => html`<label>
  <span>${label}</span>
  <${rest.rows ? "textarea" : "input"} defaultValue=${value ?? ""} autocomplete="off"
    autocapitalize="off" spellcheck=${false} ...${rest} />
</label>`;

/**
 * An option is a value, or a value and its title.
 * @param {{label: string, name?: string, value?: string, options: (string | string[])[],
 *          onPick?: (value: string) => void}} props
 */
export function Select({ label, name, value, options, onPick }) {
  const pairs = options.map((option) => (Array.isArray(option) ? option : [option, option]));
  /** @param {FieldEvent} event */
  const picked = (event) => onPick?.(event.currentTarget.value);
  return html`<label>
    <span>${label}</span>
    <select name=${name} onChange=${picked}>
      ${pairs.map(([v, text]) => html`<option value=${v} selected=${v === value}>${text}</option>`)}
    </select>
  </label>`;
}

/**
 * Clocks skip an hour when summer time begins, and `Date` would take the next one in its place.
 * @param {FieldEvent} event
 */
function refuseSkippedTime({ currentTarget: field }) {
  const meant = field.value && wallClock(timeOf(field.value));
  const exists = !meant || `${meant.day}T${meant.clock}`.startsWith(field.value.slice(0, 16));
  field.setCustomValidity(exists ? "" : "This time does not exist in this zone.");
}

/**
 * A time in the zone of all tables.
 * @param {{label: string, value?: string}} props
 */
export function TimeField({ label, value = "", ...rest }) {
  const shown = Number.isNaN(Date.parse(value)) ? null : wallClock(value);
  const zone = inUtc() ? "UTC" : Intl.DateTimeFormat().resolvedOptions().timeZone;
  return html`<${Field} key=${zone} label="${label} (${zone})" type="datetime-local" step="1"
    onInput=${refuseSkippedTime}
    max="9999-12-31T23:59:59" value=${shown && `${shown.day}T${shown.clock}`} ...${rest} />`;
}

/**
 * The value of a TimeField as the API takes it.
 * @param {string} text
 */
export const timeOf = (text) => text && new Date(inUtc() ? `${text}Z` : text).toISOString();

/**
 * A number field's value, or nothing when it is empty.
 * @param {string} text
 */
export const numberOf = (text) => (text ? Number(text) : undefined);

/**
 * A place in a log. The kinds "time", "offset" and "shift" bring a second field.
 * @param {{label: string, options: string[][], value?: string}} props
 */
export function PositionFields({ label, options, value = options[0][0] }) {
  const [firstKind, firstAt] = value.split(/:(.*)/);
  const [kind, setKind] = useState(firstKind);
  const at = { name: "at", required: true, value: kind === firstKind ? firstAt : "" };
  return html`
    <${Select} label=${label} name="position" value=${kind} options=${options} onPick=${setKind} />
    ${kind === "time" && html`<${TimeField} label="Time" ...${at} />`}
    ${kind === "offset" && html`<${Field} label="Offset" inputmode="numeric" ...${at} />`}
    ${kind === "shift" && html`<${Field} label="Records (-5 is back)" type="number" ...${at} />`}`;
}

/**
 * The values of PositionFields as the API takes them.
 * @param {Query} values
 */
export function positionOf({ position, at }) {
  if (!at) return position;
  return `${position}:${position === "time" ? timeOf(at) : at.replace(/[\s,]/g, "")}`;
}

/**
 * Splits "name=value" or "name: value".
 * @param {string} text
 */
export function pairOf(text) {
  const [name, value = ""] = text.split(text.match(/=|: /)?.[0] === "=" ? /=(.*)/ : /:(.*)/);
  return [name.trim(), value.trim()];
}

/**
 * One pair for each line that is not blank.
 * @param {string} text
 */
export const pairsOf = (text) =>
  text
    .split("\n")
    .filter((line) => line.trim())
    .map(pairOf);

/**
 * Takes a submitted form over from the browser.
 * @param {SubmitEvent} event
 */
export function valuesOf(event) {
  event.preventDefault();
  const form = new FormData(/** @type {HTMLFormElement} */ (event.currentTarget));
  return /** @type {Query} */ (Object.fromEntries(form));
}

/**
 * Runs `work` with the values of a submitted form, one run at a time, and keeps its outcome.
 * @template T
 * @param {(values: Query) => Promise<T>} work
 */
export function useSubmit(work) {
  const [state, setState] = useState(/** @type {Answer<T> & {busy?: boolean}} */ ({}));
  /** @param {SubmitEvent} event */
  function submit(event) {
    const values = valuesOf(event);
    if (state.busy) return;
    setState({ busy: true });
    work(values).then(
      (data) => setState({ data }),
      (error) => setState({ error }),
    );
  }
  return { ...state, submit };
}

/**
 * @typedef {object} ActionProps
 * @property {string} label The text of both buttons: the one that opens, the one that confirms.
 * @property {string} [title]
 * @property {"primary" | "danger"} [kind]
 * @property {(values: Query) => Promise<string>} run Makes the change and says what it did.
 * @property {(values: Query) => Promise<View>} [preview] Must be seen before the change is made.
 * @property {View} children The fields.
 */

/** @param {ActionProps & {onClose: () => void}} props */
function Dialog({ label, title = label, kind = "primary", run, preview, children, onClose }) {
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  const [seen, setSeen] = useState(/** @type {{of: string, view: View} | null} */ (null));
  const close = () => dialog.current?.close();
  const { submit, busy, error } = useSubmit(async (values) => {
    const of = JSON.stringify(values);
    if (preview && seen?.of !== of) return setSeen({ of, view: await preview(values) });
    const done = await run(values);
    close();
    emit("changed", done);
  });
  useLayoutEffect(() => dialog.current?.showModal(), []);
  // The preview takes the focus, so that a second Enter does not confirm it unread.
  const shown = useRef(/** @type {HTMLElement | null} */ (null));
  useLayoutEffect(() => shown.current?.focus(), [seen]);
  const [text, style] = preview && !seen ? ["Preview", "primary"] : [label, kind];
  return html`<dialog ref=${dialog} aria-labelledby="dialog-title" onClose=${onClose}>
    <form class="stack" onSubmit=${submit} onInput=${() => setSeen(null)}>
      <h2 id="dialog-title">${title}</h2>
      ${children}
      ${seen && html`<div ref=${shown} tabindex="-1" role="status">${seen.view}</div>`}
      ${failure(error)}
      <div class="row end">
        <button type="button" onClick=${close}>${busy ? "Close" : "Cancel"}</button>
        <button class=${style} aria-busy=${busy}>${text}</button>
      </div>
    </form>
  </dialog>`;
}

/**
 * A button that opens a dialog for a change. A read-only console has none.
 * @param {ActionProps} props
 */
export function Action(props) {
  const [open, setOpen] = useState(false);
  if (session.read_only) return null;
  return html`
    <button class=${props.kind} aria-haspopup="dialog" onClick=${() => setOpen(true)}>
      ${props.label}
    </button>
    ${open && html`<${Dialog} ...${props} onClose=${() => setOpen(false)} />`}`;
}
