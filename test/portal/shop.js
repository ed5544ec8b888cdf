// Usage: shop.js DIRECTORY. Run by ./shop.sh.
const { linkFor, withBrowser } = require('./browser.js');

withBrowser({ viewport: { width: 1280, height: 800 } }, async (tab) => {
  const { page } = tab;
  const shoot = (name, fullPage) =>
    page.screenshot({ path: `${process.argv[2]}/${name}.png`, fullPage });
  await page.goto(linkFor('deploy'));
  await tab.sees('tr', 'shop');
  await shoot('projects-light');
  await tab.go('projects/shop');
  await tab.sees('.chart canvas');
  await tab.misses('.loading');
  await page.waitForTimeout(500);
  await shoot('project-light');
  await page.emulateMedia({ colorScheme: 'dark' });
  await shoot('project-dark', true);
  await page.setViewportSize({ width: 390, height: 800 });
  await shoot('project-phone');
});
