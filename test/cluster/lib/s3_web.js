// Amazon's JavaScript SDK with its defaults, and uploads from a page in Chromium; run by 928-s3.sh.
// The endpoint is a name, so the SDK puts the bucket into the host.
const assert = require('node:assert/strict');
const { execSync } = require('node:child_process');
const { randomBytes } = require('node:crypto');
const dns = require('node:dns');
const { once } = require('node:events');
const http = require('node:http');
const { setTimeout: sleep } = require('node:timers/promises');
const { S3, GetObjectCommand, HeadObjectCommand, PutObjectCommand } = require('@aws-sdk/client-s3');
const { Upload } = require('@aws-sdk/lib-storage');
const { createPresignedPost } = require('@aws-sdk/s3-presigned-post');
const { getSignedUrl } = require('@aws-sdk/s3-request-presigner');
const { chromium } = require('playwright-core');

const NODE = new URL(process.env.S3_URL).hostname;
const STORE = 'manta.dc1.triton.local';
const Bucket = 'site';

const lookup = dns.lookup;
dns.lookup = (name, ...rest) => lookup(name.endsWith(STORE) ? NODE : name, ...rest);
const s3 = new S3({ endpoint: `https://${STORE}:8444`, region: 'us-east-1' });

/** @param {string} Key @returns {Promise<Buffer>} */
async function read(Key) {
  return Buffer.from(await (await s3.getObject({ Bucket, Key })).Body.transformToByteArray());
}

/** That of a multipart upload is computed in the background. @param {string} Key */
async function md5IsKnown(Key) {
  const url = await getSignedUrl(s3, new HeadObjectCommand({ Bucket, Key }));
  while (!(await fetch(url, { method: 'HEAD' })).headers.has('Content-MD5')) await sleep(100);
}

async function theSdkStoresAndVerifies() {
  const Body = randomBytes((5 << 20) + 1);
  await s3.createBucket({ Bucket });
  const done = await new Upload({ client: s3, params: { Bucket, Key: 'big', Body } }).done();
  assert.match(done.ChecksumCRC32, /-2$/);
  assert.equal(done.Location, `https://${Bucket}.${STORE}:8444/big`);
  await md5IsKnown('big');
  assert.ok(Body.equals(await read('big')));
  await s3.putObject({ Bucket, Key: 'page.html', ACL: 'public-read', ContentType: 'text/html',
    Body: '<title>stored</title><script>document.title = "ran"</script>' });
}

/** @param {import('playwright-core').Page} page @param {string} origin */
async function aPageUploads(page, origin) {
  await s3.putBucketCors({ Bucket, CORSConfiguration: { CORSRules: [{ AllowedOrigins: [origin],
    AllowedMethods: ['GET', 'PUT', 'POST'], AllowedHeaders: ['*'], ExposeHeaders: ['ETag'] }] } });
  const links = {
    put: await getSignedUrl(s3, new PutObjectCommand({ Bucket, Key: 'put' })),
    get: await getSignedUrl(s3, new GetObjectCommand({ Bucket, Key: 'put' })),
    form: await createPresignedPost(s3, { Bucket, Key: 'in/${filename}' }),
  };
  await page.goto(origin);
  const seen = await page.evaluate(async ({ put, get, form }) => {
    const file = new File(['from a page'], 'ü.png', { type: 'image/png' });
    const fields = new FormData();
    for (const entry of [...Object.entries(form.fields), ['file', file]]) fields.append(...entry);
    const stored = await fetch(put, { method: 'PUT', body: file });
    const posted = await fetch(form.url, { method: 'POST', body: fields });
    return [stored.headers.get('ETag').length, posted.status, await (await fetch(get)).text()];
  }, links);
  assert.deepEqual(seen, [34, 204, 'from a page']);
  assert.equal(String(await read('in/ü.png')), 'from a page');
  await page.goto(`https://${Bucket}.${STORE}:8444/page.html`);
  assert.equal(await page.title(), 'stored');
}

async function main() {
  await theSdkStoresAndVerifies();
  const server = http.createServer((_, response) => response.end('an application')).unref();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const browser = await chromium.launch({
    executablePath: String(execSync('command -v chromium')).trim(),
    args: ['--disable-gpu', '--disable-quic', '--no-proxy-server', '--disable-background-networking',
      `--host-resolver-rules=MAP *.${STORE} ${NODE}, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1`],
  });
  try {
    const page = await browser.newPage({ ignoreHTTPSErrors: true });
    page.setDefaultTimeout(120000);
    await aPageUploads(page, `http://127.0.0.1:${server.address().port}`);
  } finally {
    await browser.close();
  }
}

main();
