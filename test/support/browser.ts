import { mkdir, readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { chromium, type Browser, type Page } from 'playwright-core';

/** Debian's chromium; `npm test` installs it. */
const executablePath = '/usr/bin/chromium';
/** In ms; long enough for a busy machine. */
const patienceMs = 30_000;
const axe = createRequire(import.meta.url).resolve('axe-core/axe.min.js');

export interface PageSettings {
  readonly theme: 'light' | 'dark';
  readonly language: 'en' | 'zh';
  readonly width: number;
}

/** A real browser, with the errors that occurred in it. */
export class TestBrowser {
  /** Console messages and forbidden requests. */
  readonly faults: string[] = [];
  readonly #browser: Browser;
  readonly #url: string;
  readonly #pictures = process.env['KLUSTER_SCREENSHOTS'];

  private constructor(browser: Browser, url: string) {
    this.#browser = browser;
    this.#url = url;
  }

  static async start(url: string): Promise<TestBrowser> {
    const args = process.getuid?.() === 0 ? ['--no-sandbox'] : [];
    return new TestBrowser(await chromium.launch({ executablePath, args }), url);
  }

  async close(): Promise<void> {
    await this.#browser.close();
  }

  async open(path: string, settings: Partial<PageSettings> = {}): Promise<Page> {
    const { theme = 'light', language = 'en', width = 1440 } = settings;
    const context = await this.#browser.newContext({
      viewport: { width, height: width < 600 ? 780 : 900 },
      colorScheme: theme,
      locale: language === 'zh' ? 'zh-CN' : 'en-GB',
      reducedMotion: 'reduce',
    });
    const page = await context.newPage();
    page.setDefaultTimeout(patienceMs);
    page.on('pageerror', (error) => this.faults.push(`${path}: ${error.message}`));
    page.on('console', (message) => {
      if (message.type() === 'error') this.faults.push(`${path}: ${message.text()}`);
    });
    page.on('request', (request) => {
      if (!request.url().startsWith(this.#url) && !request.url().startsWith('data:'))
        this.faults.push(`${path} asks another host: ${request.url()}`);
    });
    await page.goto(`${this.#url}${path}`);
    return page;
  }

  /** Saves a screenshot in the directory KLUSTER_SCREENSHOTS, if it is set. */
  async picture(page: Page, name: string, fullPage = false): Promise<void> {
    if (this.#pictures === undefined) return;
    await mkdir(this.#pictures, { recursive: true });
    await page.screenshot({ path: join(this.#pictures, `${name}.png`), fullPage });
  }

  /** Texts that do not fit into their boxes on the map, and a page that is wider than the window. */
  async overflows(page: Page): Promise<readonly string[]> {
    return page.evaluate(`[
      ...[...document.querySelectorAll('.map foreignObject')].flatMap((box) => {
        const lines = [...box.children];
        const height = lines.reduce((sum, line) => sum + line.offsetHeight, 0);
        const isCut = height > box.height.baseVal.value || lines.some((line) => line.scrollWidth > line.clientWidth);
        return isCut ? [box.textContent] : [];
      }),
      ...(document.documentElement.scrollWidth > window.innerWidth ? ['the page is too wide: ' + [...document.querySelectorAll('body *')]
        .filter((one) => one.getBoundingClientRect().right > window.innerWidth).slice(0, 5).map((one) => one.outerHTML.slice(0, 100))] : []),
    ]`);
  }

  /** Accessibility problems of the page (WCAG 2.2 A and AA). */
  async obstacles(page: Page): Promise<readonly string[]> {
    // Loaded like a debugger does, because the page allows only its own scripts.
    await page.evaluate(await readFile(axe, 'utf8'));
    const found: unknown = await page.evaluate(
      `axe.run(document, { runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'] })
        .then(({ violations }) => violations.flatMap(({ id, nodes }) => nodes.map(({ target, failureSummary }) => id + ' ' + target.join(' ') + ': ' + failureSummary)))`,
    );
    return Array.isArray(found) ? found.map(String) : [String(found)];
  }
}
