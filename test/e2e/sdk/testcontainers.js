// Starts a container with Testcontainers, uses it, and leaves it to the reaper.
const assert = require("assert");
const { GenericContainer, Wait } = require("testcontainers");

async function main() {
	const web = await new GenericContainer("busybox:latest")
		.withName("abandoned")
		.withCopyContentToContainer([{ content: "hello", target: "/www/index.html" }])
		.withCommand(["httpd", "-f", "-h", "/www"])
		.withExposedPorts(80)
		.withWaitStrategy(Wait.forListeningPorts())
		.start();
	const page = await fetch(`http://${web.getHost()}:${web.getMappedPort(80)}/`);
	assert.strictEqual(await page.text(), "hello");
	assert.strictEqual((await web.exec(["cat", "/www/index.html"])).output, "hello");
}

main().then(() => process.exit(0));
