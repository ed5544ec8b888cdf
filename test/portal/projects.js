// The projects of test/cluster/512-deploy-sites.sh, of which `preview` has just had a request.
const { linkFor, withBrowser } = require('./browser.js');

async function graphHasRequest(tab) {
  const { x, y, width } = await tab.find('.u-over').boundingBox();
  for (let at = width - 1; at >= 0; at -= 3) {
    await tab.page.mouse.move(x + at, y + 10);
    if (/[1-9]/.test(await tab.find('.legend', 'requests').innerText())) return true;
  }
  return false;
}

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
  await tab.sees('.u-over');
  // The canvas is there before its data, and the log is read again every ten seconds.
  const deadline = Date.now() + 60_000;
  while (!await graphHasRequest(tab)) {
    if (Date.now() > deadline) throw new Error('the graph has no request');
  }
});
