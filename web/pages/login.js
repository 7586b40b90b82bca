// Login with a user of the cluster.
import { emit, send } from "../lib/data.js";
import { Field, useSubmit } from "../lib/forms.js";
import { failure, html } from "../lib/view.js";
import { useLayoutEffect } from "../vendor/preact.js";

export default function Login() {
  const { submit, busy, error } = useSubmit(async (values) => {
    await send("POST", "session", values);
    emit("session");
  });
  useLayoutEffect(() => document.querySelector("input")?.focus(), []);
  return html`<form class="card stack login" onSubmit=${submit}>
    <h1>Log in</h1>
    <p class="muted">Use the name and password of a Kafka user of this cluster.</p>
    ${!isSecureContext && html`<p class="note warning">This connection is not encrypted.</p>`}
    <${Field} label="User" name="user" autocomplete="username" required />
    <${Field} label="Password" name="password" type="password" autocomplete="current-password"
      required />
    ${failure(error)}
    <button class="primary" aria-busy=${busy}>Log in</button>
  </form>`;
}
