// Uses Herald only through the generated types.
import createClient from "openapi-fetch";
import { lookupUrl, nsqdUrl } from "./addresses.js";
import type { paths as clusterPaths } from "./cluster.js";
import type { paths } from "./herald.js";
import type { paths as lookupPaths } from "./lookup.js";

function expect<T>(actual: T, expected: T) {
  if (JSON.stringify(actual) !== JSON.stringify(expected)) {
    throw new Error(`expected ${JSON.stringify(expected)}, but got ${JSON.stringify(actual)}`);
  }
}

const herald = createClient<paths>({
  baseUrl: nsqdUrl,
  querySerializer: { object: { style: "form", explode: true } },
});
const topic = "typescript.orders";
const query = { topic, channel: "billing" };

async function receive() {
  const { data, error } = await herald.POST("/channel/receive", { params: { query: { ...query, max: 1, wait: "50s" } } });
  if (error) throw new Error(`${error.code}: ${error.message}`);
  return data.messages[0];
}

function publish() {
  return herald.POST("/pub", {
    params: { query: { topic, key: "José", once: "order-17", headers: { "header.tenant": "shop" } } },
    body: "order 17",
    bodySerializer: (body) => body,
    parseAs: "text",
  });
}

const applied = await herald.POST("/topic/apply", {
  params: { query: { topic } },
  body: { partitions: 2, "retention-age": "1h", channels: { billing: { "max-attempts": 3 } } },
});
expect(applied.data?.changes[0], "created");

const id = (await publish()).response.headers.get("Herald-Message-Id");
expect((await publish()).response.headers.get("Herald-Duplicate"), "true");

const first = await receive();
expect([first.id, first.body, first.key, first.headers?.tenant], [id, "order 17", "José", "shop"]);
const requeued = await herald.POST("/channel/requeue", { params: { query: { ...query, receipt: [first.receipt] } } });
expect(requeued.data?.done, 1);

const second = await receive();
expect(second.attempts, 2);
const finish = { params: { query: { ...query, receipt: [second.receipt] } } };
expect((await herald.POST("/channel/finish", finish)).data?.done, 1);
expect((await herald.POST("/channel/finish", finish)).error?.code, "MESSAGE_NOT_IN_FLIGHT");

const stats = (await herald.GET("/stats", { params: { query: { ...query, format: "json" } } })).data;
expect(typeof stats === "object" && stats.topics?.[0].channels[0].channel_name, "billing");

// @ts-expect-error: both the compiler and the node reject a misspelled parameter
const misspelled = await herald.GET("/channel/peek", { params: { query: { topic, chanel: "billing" } } });
expect(misspelled.error, { code: "INVALID_ARG", message: "chanel: unknown parameter; did you mean channel?" });

const cluster = createClient<clusterPaths>({ baseUrl: nsqdUrl });
const described = await cluster.GET("/topic/describe", { params: { query: { topic, cluster: "true" } } });
expect(Object.values(described.data?.answers ?? {}).map((each) => each.partitions.length), [2]);

const lookup = createClient<lookupPaths>({ baseUrl: lookupUrl });
expect((await lookup.GET("/cluster")).data?.members.length, 1);
