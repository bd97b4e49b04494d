// Drives headless Chromium, and holds the checks that apply to both servers.

import assert from "node:assert/strict";
import { join } from "node:path";

import axe from "axe-core";
import { chromium } from "playwright-core";

export const MARKUP = "<img src=x onerror=\"document.title='changed'\"><script>0</script>/..?#%&+";

let browser;

export const closeBrowser = () => browser?.close();

/**
 * Runs `check` in a new profile. Script errors, CSP violations and external requests fail, except
 * for requests to the origins in `others`.
 */
export async function withPage(url, check, others = []) {
  // The console's test certificate is self-signed.
  const args = ["--ignore-certificate-errors"];
  browser ??= await chromium.launch({ executablePath: process.env.BARNABAS_BROWSER, args });
  const isOther = (address) => others.some((origin) => address.startsWith(`${origin}/`));
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(60_000);
  const problems = [];
  page.on("pageerror", (error) => problems.push(error.stack));
  page.on("console", (message) => {
    if (isOther(message.location().url)) return;
    const isApiError = /\/(api|auth)\//.test(message.location().url);
    if (message.type() === "error" && !isApiError) problems.push(message.text());
  });
  page.on("request", (request) => {
    if (isOther(request.url())) return;
    if (new URL(request.url()).origin !== new URL(url).origin) problems.push(request.url());
  });
  try {
    await page.goto(url);
    await check(page);
    assert.deepEqual(problems, []);
  } catch (cause) {
    throw new Error([...problems, await page.innerText("body")].join("\n"), { cause });
  } finally {
    await page.close();
  }
}

/** Waits for an element with this text. */
export const see = (page, selector, hasText) =>
  page.locator(selector, { hasText }).first().waitFor();

export const follow = (page, name) => page.getByRole("link", { name }).first().click();

export const visit = (page, hash) => page.goto(new URL(hash, page.url()).href);

/** Checks both themes with axe-core and saves screenshots, then checks the layout on a phone. */
export async function audit(page, name) {
  await page.evaluate(axe.source);
  await page.evaluate("scrollTo(0, 0)");
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    const path = join(process.env.BARNABAS_PICTURES, `${name}-${colorScheme}.png`);
    await page.screenshot({ path, fullPage: true, caret: "initial" });
    const { violations } = await page.evaluate("axe.run({ preload: false })");
    const found = violations.map(({ id, nodes: [it] }) => `${id}: ${it.html} ${it.failureSummary}`);
    assert.deepEqual(found, []);
  }
  const size = page.viewportSize();
  await page.setViewportSize({ width: 360, height: 700 });
  assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 360);
  await page.setViewportSize({ width: 390, height: 844 });
  const path = join(process.env.BARNABAS_PICTURES, `${name}-phone.png`);
  await page.screenshot({ path, caret: "initial" });
  await page.setViewportSize(size);
}

/** Creates the topic `markup` and a group, with markup wherever clients can put it. */
export function createMarkup(cli) {
  cli("topic create markup --set retention.ms=3600000");
  cli(["produce", "markup", "-k", MARKUP, "-H", `header=${MARKUP}`], MARKUP);
  cli(["group", "reset", MARKUP, "--topic", "markup", "--to", "start"]);
}

export async function checkMarkupStaysText(page) {
  const expectText = async (selector, times) => {
    await see(page, selector, MARKUP);
    assert.equal(await page.locator(selector, { hasText: MARKUP }).count(), times);
    assert.equal(await page.locator(":is(main, header) :is(img, script)").count(), 0);
  };
  await follow(page, "Topics");
  await follow(page, "markup");
  await expectText("td", 2);
  await page.getByTitle("Open offset").click();
  await expectText(".details code", 3);
  await follow(page, "Configuration");
  await see(page, "tr", /retention\.ms.*3600000/);
  await follow(page, "Consumers");
  await expectText("th", 1);
  await page.getByRole("combobox").fill("<img");
  await expectText("[role=option]", 1);
  await page.getByRole("option").click();
  await expectText("h1", 1);
  // Partition 0, lag 1, its age, committed offset 0, end offset 1.
  await see(page, "tr", /markup01\d.* s01/);
  assert.equal(await page.title(), `${MARKUP} · Barnabas`);
}
