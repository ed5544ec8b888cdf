#include "model/account/suspension.h"

const struct field account_suspend_fields[] = {
	FIELD(1, account_suspend, login, "login", 0),
	FIELD(2, account_suspend, goes_on, "goes_on", 0),
	FIELD_END,
};

const struct field account_resume_fields[] = {
	FIELD(1, account_resume, login, "login", 0),
	FIELD(2, account_resume, impatient, "impatient", 0),
	FIELD(3, account_resume, goes_on, "goes_on", 0),
	FIELD_END,
};

const struct field suspension_progress_fields[] = {
	FIELD(1, suspension_progress, more, "more", FIELD_NO_JSON),
	FIELD(2, suspension_progress, containers, "containers", 0),
	FIELD(3, suspension_progress, services, "services", 0),
	FIELD(4, suspension_progress, failed, "failed", 0),
	FIELD_END,
};
