// An account's routes, with the containers of test/cluster/400-door.sh. SCREENSHOT=FILE saves the page.
const assert = require('node:assert');
const { linkFor, withBrowser } = require('./browser.js');

withBrowser({}, async (tab) => {
  await tab.page.goto(linkFor('ann'));
  await tab.sees('tr', 'red');
  await tab.go('services');
  await tab.sees('tr', 'www.example.test', 'serving', 'until 20');
  assert.doesNotMatch(await tab.page.innerText('body'), /bob/);
  if (process.env.SCREENSHOT) await tab.page.screenshot({ path: process.env.SCREENSHOT });
});
