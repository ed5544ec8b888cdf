#include "base/likeness.h"

#include <ctype.h>
#include <sys/param.h>

#define COMPARED 80 /* bytes of what was typed */

size_t likeness(struct str typed, struct str known)
{
	size_t common[COMPARED + 1] = { 0 };

	typed = str_head(typed, COMPARED);
	for (size_t k = 0; k < known.n; k++) {
		size_t diagonal = 0;

		for (size_t t = 1; t <= typed.n; t++) {
			size_t above = common[t];
			bool same = tolower((unsigned char)typed.p[t - 1]) == known.p[k];

			common[t] = same ? diagonal + 1 : MAX(above, common[t - 1]);
			diagonal = above;
		}
	}
	return 200 * common[typed.n] / (typed.n + known.n);
}
