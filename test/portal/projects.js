// The projects of test/cluster/39-deploy-sites.sh, of which `preview` has just had a request.
const { linkFor, withBrowser } = require('./browser.js');

withBrowser({}, async (tab) => {
  await tab.page.goto(linkFor('ann'));
  await tab.sees('h1', 'Projects');
  await tab.sees('tr', 'live.example.test', 'running');
  await tab.page.getByRole('link', { name: 'preview', exact: true }).click();
  await tab.sees('.notice', 'A copy of live', 'reaches nothing outside');
  await tab.sees('tr', 'app', '1 of 1');
  await tab.sees('tr', 'current', 'ann');
  await tab.sees('.log', 'it says 200');
  await tab.sees('.chart canvas');
  const { x, y, width } = await tab.find('.u-over').boundingBox();
  for (let at = width - 1; !/[1-9]/.test(await tab.find('.legend', 'requests').innerText()); at -= 3) {
    if (at < 0) throw new Error('the graph has no request');
    await tab.page.mouse.move(x + at, y + 10);
  }
});
