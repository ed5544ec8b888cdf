/* The compression function of FIPS 180-4, section 6.2.2, with one message in each lane of a vector.
 *
 * sha256_many.c includes this once for each width, with COMPRESS as the function's name, WIDTH as
 * the number of lanes, and TARGET as the attribute that selects the instructions. The function
 * hashes the first WIDTH messages. */

TARGET static void COMPRESS(struct batch *batch)
{
	typedef uint32_t vector __attribute__((vector_size(4 * WIDTH)));
	union {
		vector all;
		uint32_t lane[WIDTH];
	} w[64];
	vector state[8];

	for (int i = 0; i < 8; i++)
		__builtin_memcpy(&state[i], &batch->state[i][0], sizeof *state);
	for (size_t at = 0; at < batch->length; at += BLOCK) {
		vector a = state[0], b = state[1], c = state[2], d = state[3];
		vector e = state[4], f = state[5], g = state[6], h = state[7];

		for (size_t lane = 0; lane < WIDTH; lane++) {
			const char *block = batch->messages[lane] + at;

#pragma GCC unroll 16
			for (size_t t = 0; t < 16; t++)
				w[t].lane[lane] = load_big_endian(block + 4 * t);
		}
#pragma GCC unroll 64
		for (int t = 0; t < 64; t++) {
			vector t1, t2;

			if (t >= 16)
				w[t].all = SIGMA1(w[t - 2].all) + w[t - 7].all +
				           SIGMA0(w[t - 15].all) + w[t - 16].all;
			t1 = h + SUM1(e) + CHOOSE(e, f, g) + sha256_round_constants[t] + w[t].all;
			t2 = SUM0(a) + MAJORITY(a, b, c);
			h = g, g = f, f = e, e = d + t1;
			d = c, c = b, b = a, a = t1 + t2;
		}
		state[0] += a, state[1] += b, state[2] += c, state[3] += d;
		state[4] += e, state[5] += f, state[6] += g, state[7] += h;
	}
	for (int i = 0; i < 8; i++)
		__builtin_memcpy(&batch->state[i][0], &state[i], sizeof *state);
}

#undef COMPRESS
#undef WIDTH
#undef TARGET
