// The serial console of the VM of test/cluster/900-vms.sh. SCREENSHOT=FILE saves the page.
const { linkFor, withBrowser } = require('./browser.js');

withBrowser({}, async (tab) => {
  await tab.page.goto(linkFor('ann'));
  await tab.sees('tr', 'vm');
  await tab.go('instances/vm/terminal');
  await tab.sees('.xterm-rows', 'Press Enter');
  await tab.page.keyboard.insertText('echo =$((6 * 7))= $(cat /seed/user-data)');
  await tab.page.keyboard.press('Enter');
  await tab.sees('.xterm-rows', '=42= hello');
  if (process.env.SCREENSHOT) await tab.page.screenshot({ path: process.env.SCREENSHOT });
});
