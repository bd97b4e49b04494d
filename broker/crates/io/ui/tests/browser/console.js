// The shared console on three brokers, with Keycloak. Tests run in the order of these imports.

import { after } from "node:test";

import "./console/tasks.js";
import "./console/pages.js";
import "./console/isolation.js";
import "./console/sessions.js";
import { closeBrowser } from "./page.js";
import { stopAll } from "./processes.js";

after(async () => {
  stopAll();
  await closeBrowser();
});
