// The requests and figures of a route, after the load of test/cluster/420-routes.sh.
const { linkFor, withBrowser } = require('./browser.js');

withBrowser({}, async (tab) => {
  await tab.page.goto(linkFor('ann'));
  await tab.sees('tr', 'web.1');
  await tab.go('services');
  await tab.sees('tr', 'GET /lazy/cgi-bin/slow', '200', '10.77.0.9');
  // Each answer takes at least 300 ms.
  const figures = /www.example.test\/lazy.* of \d\s*[1-9][\d,]*\s*0%\s*([3-9]|\d+,\d)\d\d ms/;
  await tab.page.locator('tr', { hasText: figures }).waitFor();
  if (process.env.SCREENSHOT) await tab.page.screenshot({ path: process.env.SCREENSHOT });
});
