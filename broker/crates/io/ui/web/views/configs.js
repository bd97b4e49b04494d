// The effective configs of topics and brokers.

import { el } from "../dom.js";
import { table } from "../table.js";
import { chip, text, whenLoaded } from "../widgets.js";
import { slowDetail } from "./listing.js";

/** @type {Record<string, string>} In order of precedence. */
const ORIGINS = {
  topic: "Topic override",
  broker: "Broker override",
  cluster: "Cluster default",
  file: "Static broker config",
  default: "Built-in default",
  unknown: "Unknown",
};

/** @param {string} topic */
export const topicConfigs = (topic) =>
  configTable(slowDetail("topics/{topic}/configs", { topic, all: "true" }));

/** @param {string} id */
export const brokerConfigs = (id) =>
  configTable(slowDetail("brokers/{broker}/configs", { broker: id }));

/** @param {import("../api.js").Loaded<EffectiveConfig[]>} loaded */
function configTable(loaded) {
  return whenLoaded(loaded, (configs) => {
    const rows = Object.keys(ORIGINS).flatMap((key) => configs.filter((it) => it.origin === key));
    return table("configs", rows, [
      { title: "Config", value: (it) => it.name },
      {
        title: "Value",
        cell: ({ value, is_sensitive }) => value
          ? el("code", text(value))
          : el("span.muted", is_sensitive ? "(hidden)" : value === null ? "(not set)" : "(empty)"),
      },
      {
        title: "Origin",
        value: (it) => ORIGINS[it.origin],
        cell: (it) => chip(it.origin === "default" ? "neutral" : "accent", ORIGINS[it.origin]),
      },
      { title: "Inherited from", value: (it) => it.inherited_from },
    ], { filterBy: (it) => `${it.name} ${it.value ?? ""} ${ORIGINS[it.origin]}` });
  });
}
