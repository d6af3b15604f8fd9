// Downloads and validates the descriptions, and generates their types: node fetch.js NSQD LOOKUP
import { writeFile } from "node:fs/promises";
import { Validator } from "@seriousme/openapi-schema-validator";
import generate, { astToString } from "openapi-typescript";

const [nsqd, lookup] = process.argv.slice(2);
const descriptions = {
  herald: `${nsqd}/openapi.json`,
  cluster: `${nsqd}/openapi.json?scope=cluster`,
  lookup: `${lookup}/openapi.json`,
};
for (const [name, url] of Object.entries(descriptions)) {
  const description = await (await fetch(url)).json();
  const validator = new Validator();
  const result = await validator.validate(structuredClone(description));
  if (!result.valid || validator.version !== "3.1") {
    throw new Error(`${url} is not valid OpenAPI 3.1: ${JSON.stringify(result.errors, null, 2)}`);
  }
  await writeFile(`${name}.d.ts`, astToString(await generate(description, { defaultNonNullable: false })));
}
await writeFile("addresses.ts", `export const nsqdUrl = "${nsqd}", lookupUrl = "${lookup}";\n`);
